// Users who enter a meeting through its lobby, in their own language, on pages whose layout is watched.
import path from "node:path";
import { open } from "../../lib/browser.mjs";
import { assert } from "../../lib/check.mjs";
import { shows } from "../../lib/meetingservice.mjs";
import { drawn } from "../../page/drawn.mjs";
import { watchLayout } from "./page/layout.mjs";

export const DESK = { viewport: { width: 1440, height: 900 } };
export const PHONE = { viewport: { width: 390, height: 844 }, isMobile: true, hasTouch: true };
const LOOK = { wall: "#cfdde6", shelf: "#8fa9b8", shirt: "#2f5d8a", skin: "#d59a72", hair: "#3a2a22" };

/** Runs in a page before its scripts. */
function prepare({ language, clockError }) {
  localStorage["maille.language"] = language;
  localStorage["maille.camera"] = localStorage["maille.microphone"] = "off";
  window.peers = [];
  window.RTCPeerConnection = class extends RTCPeerConnection {
    constructor(configuration) {
      super(configuration);
      window.peers.push(this);
    }
  };
  const { now } = Date;
  Date.now = () => now() + clockError;
}

/**
 * Opens the lobby of ctx.office's meeting, with the devices off, and enters a name.
 * @param {object} ctx the act's context
 * @param {string} name
 * @param {string} language
 * @param {{browser?: string, link?: string, clockError?: number}} options and those of a Playwright context
 */
export async function arrive(ctx, name, language, { browser, link, clockError = 0, ...options }) {
  const { deployment, guestURL } = ctx.office, label = `${language}-${ctx.guests.length}`;
  const instance = await (browser ? deployment.launch(browser, label) : deployment.chromium());
  async function beforeLoad(page) {
    const add = (page.addInitScript ?? page.evaluateOnNewDocument).bind(page);
    await add(prepare, { language, clockError });
    await add(watchLayout);
    if (!browser) await add(drawn, LOOK);
  }
  const url = new URL(link ?? guestURL, guestURL).href;
  const view = await open(instance, label, url, deployment.out, { beforeLoad, ...options });
  ctx.guests.push({ view });
  await shows(view.page, "#name");
  await view.page.type("#name", name);
  return view.page;
}

/** Turns some devices on in the lobby, and enters the call. */
export async function join(page, ...devices) {
  for (const device of devices) await page.click(`#with-${device}`);
  await page.click("#go");
  await shows(page, "#meeting");
}

/** Saves a screenshot. */
export const look = (ctx, page, name) => page.screenshot({ path: path.join(ctx.office.deployment.out, `${name}.png`) });

/** Changes one of the host controls, without opening their panel. */
export const choose = (host, selector, value) => host.$eval(selector, (control, value) => {
  Object.assign(control, typeof value === "boolean" ? { checked: value } : { value })
    .dispatchEvent(new Event("change"));
}, value);

export const messagesOf = (page) => page.$$eval("#messages .body", (all) => all.map(({ textContent }) => textContent));

export async function assertSteady(page) {
  const faults = await page.evaluate(() => window.layoutFaults());
  assert(faults.length === 0, faults.join("\n"));
}
