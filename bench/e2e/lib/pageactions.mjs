// What a user does on the meeting page, with Puppeteer in either browser.
import { recordOutput } from "../page/effects.mjs";
import { startAudioServer } from "./audioserver.mjs";
import { until } from "./check.mjs";
import { openOffice, shows } from "./meetingservice.mjs";
import { visit } from "./visit.mjs";

/** A name of the node in Chromium, which floats a window only for HTTPS and localhost. */
export const LOCAL_NAME = "meet.localhost";
/** In Hz. It differs from the noise filter's, which older versions of Firefox cannot convert. */
const SOUND_CARD_RATE = 44100;

/** Starts the nodes, the browser under test and a Chromium for the other participant, alone in their network. */
export async function setUp(ctx, browser, access, { regions = ["paris"], room = {} } = {}) {
  const office = await openOffice(ctx, {
    access, regions,
    firefoxEnv: browser === "firefox" && await startAudioServer(ctx, SOUND_CARD_RATE),
    firefoxPrefs: { "security.mixed_content.upgrade_display_content": false }, // the origin only counts as secure
    settings: () => ({ room, meetings: { enabled: true, dial_in_number: "+33 1 99 00 12 34" } }),
  });
  office.deployment.chromiumFlags.push(`--host-resolver-rules=MAP ${LOCAL_NAME} ${new URL(office.guestURL).hostname}`);
  const [tested, other] = await Promise.all([office.deployment.launch(browser, "tested", "home", { tabs: true }), office.deployment.chromium()]);
  ctx.office = { ...office, tested, other, hostURL: new URL(office.meeting.host, office.guestURL).href };
  return ctx.office;
}

export async function press(page, ...selectors) {
  for (const selector of selectors) {
    await shows(page, selector);
    // In Firefox, Puppeteer would click beside a popover instead of scrolling it.
    await page.$eval(selector, (target) => target.scrollIntoView({ block: "nearest" }));
    await page.click(selector);
  }
}

/** Prepares the form, with the camera and the microphone off. */
export async function fillIn(page, name) {
  await shows(page, "#name");
  await page.evaluate(recordOutput);
  await page.evaluate((name) => {
    document.getElementById("name").value = name;
    for (const box of document.querySelectorAll(".switches button:not(.off)")) box.click();
  }, name);
  return page;
}

export const arrive = async (ctx, browser, name, url) => fillIn(await visit(ctx, browser, name, url), name);

export async function join(page) {
  await press(page, "#go");
  await shows(page, "#meeting");
  return page;
}

/** Clicks an option in the menu of a device. */
export const setOption = (page, device, id) => press(page, `#${device}-options`, id, `#${device}-options`);

export async function download(page, selector) {
  await page.evaluate(() => { window.saved = ""; });
  await press(page, selector);
  await until("a file is saved", 5, () => page.evaluate(() => Boolean(window.saved)));
  return page.evaluate(() => window.saved);
}

/** Runs an action while another tab hides the page. */
export async function inBackground(page, action) {
  const cover = await page.browserContext().newPage();
  try {
    await cover.bringToFront();
    await until("the tab is hidden", 5, () => page.evaluate(() => document.hidden));
    await action();
  } finally {
    await cover.close();
    await page.bringToFront();
  }
}
