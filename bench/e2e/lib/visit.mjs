// Opens and inspects the pages of the meeting service.
import { open } from "./browser.mjs";
import { until } from "./check.mjs";

export async function visit(ctx, browser, name, url) {
  const view = await open(browser, name, url, ctx.out);
  view.page.setDefaultTimeout(60_000);
  ctx.guests.push({ view });
  return view.page;
}

/** Waits until exactly count elements are visible, in either browser. */
export function shows(page, selector, count = 1) {
  return until(`the page shows ${count} of ${selector}`, 10, () => page.evaluate(([selector, count]) =>
    [...document.querySelectorAll(selector)].filter((e) => e.checkVisibility()).length === count || document.body.innerText, [selector, count]));
}

export async function openPanel(host, id) {
  if (!(await host.isVisible(`#${id}`))) await host.click(`#${id}-toggle`);
}
