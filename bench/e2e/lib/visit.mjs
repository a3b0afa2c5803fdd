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

/** Chooses a region in the lobby, in either browser. */
export async function chooseRegion(page, region) {
  await shows(page, "#regions-open");
  await page.click("#regions-open");
  await page.$$eval("#region-list label", (labels, region) =>
    labels.find((label) => label.textContent.toLowerCase().startsWith(region.toLowerCase())).click(), region);
}

export async function openPanel(host, id) {
  if (!(await host.isVisible(`#${id}`))) await host.click(`#${id}-toggle`);
}
