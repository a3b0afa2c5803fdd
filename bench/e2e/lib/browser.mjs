// The system's own Chromium and Firefox, driven over their debugging protocols; no download.
import { createWriteStream } from "node:fs";
import path from "node:path";
import { chromium } from "playwright-core";
import puppeteer from "puppeteer-core";
import { standing } from "./standing.mjs";

const args = [
  "--no-sandbox",
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--host-resolver-rules=MAP *.com ~NOTFOUND", // what the browser itself looks for
  // A camera that draws and a microphone that beeps. 8 frames a second: all clients share two cores.
  "--use-fake-device-for-media-stream=fps=8",
  "--use-fake-ui-for-media-stream",
  "--auto-select-desktop-capture-source=Entire screen",
  "--autoplay-policy=no-user-gesture-required",
  // Media must pass by loopback addresses as they are, not by mDNS names.
  "--disable-features=WebRtcHideLocalIpsWithMdns," +
    // Each window would preload the address bar's popups and a spare renderer, which doubles the CPU time of opening a page.
    "WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,PreloadTopChromeWebUI,SpareRendererForSitePerProcess",
];

export async function launch({ executable = process.env.CHROMIUM || "/usr/bin/chromium", more = [], realDevices = false, ...options } = {}) {
  const flags = args.filter((flag) => !(realDevices && flag.startsWith("--use-fake")));
  return chromium.launch({ executablePath: executable, headless: true, args: [...flags, ...more], timeout: 30_000, ...options });
}

/** Starts Chromium with Puppeteer, so that background tabs are hidden and throttled. Playwright keeps every tab visible. */
export function launchWithTabs({ executable = process.env.CHROMIUM || "/usr/bin/chromium", more = [] } = {}) {
  const ignoreDefaultArgs = ["--disable-background-timer-throttling", "--disable-backgrounding-occluded-windows"];
  return puppeteer.launch({ executablePath: executable, pipe: true, args: [...args, "--accept-lang=en", ...more], ignoreDefaultArgs });
}

const firefoxPrefs = {
  "media.navigator.streams.fake": true,
  "media.navigator.permission.disabled": true,
  "media.autoplay.default": 0,
  "media.peerconnection.ice.loopback": true,
  "media.peerconnection.ice.obfuscate_host_addresses": false,
  // No codec is fetched, nothing is reported.
  "media.gmp-manager.updateEnabled": false,
  "app.update.enabled": false,
  "datareporting.policy.dataSubmissionEnabled": false,
};

export async function launchFirefox({ executable = process.env.FIREFOX || "/usr/bin/firefox-esr", prefs, ...options } = {}) {
  // The window gives the viewport: to set one, puppeteer needs commands that an ESR does not have.
  const size = { defaultViewport: null, args: ["--width=1000", "--height=700"] };
  const browser = await puppeteer.launch({ browser: "firefox", executablePath: executable, headless: true, ...size, ...options, extraPrefsFirefox: { ...firefoxPrefs, ...prefs }, timeout: 30_000 });
  browser.isFirefox = true;
  // A graceful shutdown takes 5 s, and only saves a profile that is then deleted.
  const close = browser.close.bind(browser);
  browser.close = () => {
    if (browser.connected) process.kill(-browser.process().pid, "SIGKILL");
    return close();
  };
  return browser;
}

/** A profile of its own in either browser: {page, close}. */
async function profile(browser, url, options) {
  if (browser.createBrowserContext) { // Puppeteer
    const context = await browser.createBrowserContext();
    const page = await context.newPage();
    page.setDefaultTimeout(15_000);
    return { page, end: () => context.close() };
  }
  const context = await browser.newContext({ viewport: { width: 1000, height: 700 }, ...options });
  context.setDefaultTimeout(15_000);
  await context.grantPermissions(["camera", "microphone"], { origin: new URL(url).origin });
  return { page: await context.newPage(), end: () => context.close() };
}

/**
 * Opens a page in a profile of its own, and keeps what it prints. The standing checks watch it unless watch is false.
 * beforeLoad is called with the page while it is still blank. waitUntil replaces the wait for the load event.
 */
export async function open(browser, name, url, out, { watch = true, beforeLoad, waitUntil, ...options } = {}) {
  const { page, end } = await profile(browser, url, options);
  const file = createWriteStream(path.join(out, `${name}.console.log`), { flags: "a" }); // acts reuse names
  const lines = [];
  const warnings = [];
  const t0 = Date.now();
  // at: the page's own time. Messages come in batches when the machine is busy.
  const keep = (text, at = Date.now()) => {
    const line = text.replace(/[\w%-]{100,}/g, (long) => `${long.slice(0, 20)}...`);
    lines.push(line);
    if (lines.length > 400) lines.shift();
    if (!file.writableEnded) file.write(`${((at - t0) / 1000).toFixed(3)} ${line}\n`);
  };
  page.on("console", (m) => {
    keep(`[${m.type()}] ${m.text()}`, m.timestamp?.());
    if (/^warn/.test(m.type())) warnings.push(m.text());
  });
  page.on("pageerror", (err) => keep(`[uncaught] ${err.stack ?? err}`));
  page.on("crash", () => keep("[crash] the page's process ended"));
  page.on("requestfailed", (r) => keep(`[request failed] ${r.method()} ${r.url()} ${r.failure()?.errorText}`));
  if (watch) await standing.watchPage(name, page);
  await beforeLoad?.(page);
  await page.goto(url, waitUntil && { waitUntil });
  const close = async () => {
    await end();
    file.end();
  };
  return { name, page, lines, warnings, close };
}
