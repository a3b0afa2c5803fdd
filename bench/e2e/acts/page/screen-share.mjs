// A shared screen on a slow line and on a phone, and the low-bandwidth mode.
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { KeyboardUser } from "../../lib/accessibility.mjs";
import { assert, until } from "../../lib/check.mjs";
import { all } from "../../lib/deployment.mjs";
import { startDisplay } from "../../lib/display.mjs";
import { openOffice, PATH, shows } from "../../lib/meetingservice.mjs";
import { Playback } from "../../lib/playback.mjs";
import { need } from "../../lib/program.mjs";
import { installDevices } from "../../page/devices.mjs";
import { restingFrame, shareDocument } from "../../page/document.mjs";
import { median } from "../../weak/figures.mjs";

/** In bit/s. */
const LINES = { slow: 800_000, slower: 400_000 };
/**
 * By the presenter's browser: the seconds that must bring a new frame, and the share of the words that OCR must find.
 * Firefox's encoder skips more frames, so after 2 s the slower line may still show an earlier part of the document.
 */
const TARGETS = {
  chromium: { slow: { moving: 33, read: 0.9 }, slower: { moving: 25, read: 0.9 } },
  firefox: { slow: { moving: 30, read: 0.8 }, slower: { moving: 18, read: 0.45 } },
};
const SETTLE_MS = 12_000, WATCH_S = 35;
/** On the slower line, a quarter of Chromium's frames are read below the target, so a median needs many of them. */
const FRAMES_TO_READ = 21;

async function meet(ctx, prepare, context) {
  const office = await openOffice(ctx), instance = await office.deployment.launch("chromium", "viewer", "home");
  const [presenter, viewer] = await all([
    office.enter("presenter", { prepare, context: { viewport: { width: 500, height: 500 } } }), office.enter("viewer", { instance, context }),
  ]);
  return { office, presenter, viewer, impair: (site, more) => office.deployment.network.connect("paris", site, { ...PATH, ...more }) };
}

/** Returns the share of a text's words that OCR finds in the top quarter of an image, which it needs enlarged. */
export async function legibility({ file, text }) {
  const script = 'ffmpeg -v error -i "$0" -vf crop=iw:ih/4:0:0,scale=1920:-1:flags=lanczos -c pgm -f image2pipe - | OMP_THREAD_LIMIT=1 tesseract - - --psm 6';
  const found = (await promisify(execFile)("sh", ["-c", script, file])).stdout.split(/\s+/), words = text.split(" ");
  return words.filter((word) => found.includes(word) && found.splice(found.indexOf(word), 1)).length / words.length;
}

/** Returns the height of the new frames in each second, or 0, and the frames shown 2 s after some of the scrolls. */
async function watch(viewer, presenter, out) {
  const playback = await Playback.observe(viewer, "presenter", "screen_share"), frames = [], seconds = [];
  await sleep(SETTLE_MS);
  async function count() {
    for (let before = await playback.counters(), start = Date.now(); seconds.length < WATCH_S; ) {
      await sleep(start + 1000 * (seconds.length + 1) - Date.now());
      const now = await playback.counters();
      seconds.push(now.decoded > before.decoded ? now.height : 0);
      before = now;
    }
  }
  async function photograph() {
    while (frames.length < FRAMES_TO_READ) {
      const file = path.join(out, `${viewer.name}-${frames.length}.png`);
      await writeFile(file, await viewer.do(5, restingFrame), "base64");
      frames.push({ file, text: await presenter.do(5, () => window.restingText) });
    }
  }
  await all([count(), photograph()]);
  return { seconds, frames };
}

/** Starts a Firefox whose page fills a display. */
async function launchKiosk(ctx, deployment) {
  deployment.firefoxEnv = { DISPLAY: await startDisplay(ctx, 1280, 720) };
  deployment.firefoxPrefs = { "privacy.webrtc.hideGlobalIndicator": true };
  const args = ["--kiosk", "--width=1280", "--height=720"];
  return deployment.launch("firefox", "presenter", "chromium", { headless: false, args });
}

/** Even a muted microphone is processed. Four would saturate two cores, and delay the presenter's frames. */
const removeMicrophone = (page) => page.addInitScript(() => {
  navigator.mediaDevices.getUserMedia = () => Promise.reject(new DOMException("no device", "NotFoundError"));
});

async function slowLines(ctx, browser) {
  need("tesseract", "tesseract-ocr");
  const sites = Object.keys(LINES), pathOf = (_, site) => ({ ...PATH, rate: LINES[site] });
  const context = { viewport: { width: 500, height: 500 } }, listening = { beforeLoad: removeMicrophone };
  const { deployment, enter } = await openOffice(ctx, { clientSites: ["chromium", ...sites], pathOf });
  const instance = browser === "firefox" ? await launchKiosk(ctx, deployment) : undefined;
  // A viewer on a fast line keeps the highest layer running, which takes bitrate from the others.
  const [presenter, , ...viewers] = await all([
    enter("presenter", { prepare: shareDocument, context, instance }),
    enter("fast", { context: { ...context, ...listening } }),
    ...sites.map(async (site) =>
      enter(site, { context: listening, instance: await deployment.launch("chromium", site, site) })),
  ]);
  await presenter.view.page.mouse.click(1, 1); // capturing a real screen needs a recent user gesture
  await presenter.ask(5, "screen", true);
  const results = await all(viewers.map((viewer) => watch(viewer, presenter, deployment.out)));
  await presenter.ask(5, "screen", false);
  await all(results.map(async ({ seconds, frames }, i) => {
    const rate = LINES[sites[i]], target = TARGETS[browser][sites[i]];
    const moving = seconds.filter(Boolean).length, read = await all(frames.map(legibility));
    const figures = `new frames in ${moving} of ${WATCH_S} s; ${read.map((share) => Math.round(100 * share))}% of the words read after 2 s`;
    ctx.report.figure(`screen of ${browser} at ${rate / 1000} kbit/s`, figures);
    assert(moving >= target.moving && median(read) >= target.read, `${figures}; heights ${seconds}`);
  }));
}

async function phone(ctx) {
  const { office, presenter, viewer } = await meet(ctx, installDevices, { viewport: { width: 844, height: 390 }, isMobile: true, hasTouch: true });
  const { page } = viewer.view, findings = new Set(), user = new KeyboardUser(viewer.view, findings);
  async function videoHeight(name, wanted) {
    await until(`the slide has the height for "${name}"`, 3, async () => {
      const { height } = await page.locator(".big:not(.blank) video").boundingBox();
      return wanted(height) || height;
    });
    await page.screenshot({ path: path.join(office.deployment.out, `${name}.png`) });
  }
  const second = await office.enter("second", { prepare: installDevices });
  for (const person of [second, presenter]) {
    await person.ask(5, "screen", true);
    await shows(page, ".big .who", person.name);
  }
  await second.ask(5, "screen", false);
  await second.ask(5, "screen", true);
  await shows(page, ".big .who", "second");
  await videoHeight("sideways", (height) => height === 390);
  await user.press("#zoom-in");
  await videoHeight("zoomed", (height) => height === 585);
  await user.check("zoomed", ".viewport.zoomed");
  await user.press("#zoom-out");
  await user.press("#full-screen");
  await shows(page, "#leave");
  await page.setViewportSize({ width: 390, height: 844 });
  await videoHeight("upright", (height) => height > 390 && height < 844);
  await user.press("#full-screen");
  await page.waitForFunction(() => document.fullscreenElement);
  for (const person of [second, presenter]) await person.ask(5, "screen", false);
  await page.waitForFunction(() => !document.fullscreenElement);
  await shows(page, "#leave");
  assert(findings.size === 0, [...findings].join("\n"));
}

async function poorLine(ctx) {
  const { office, presenter, viewer, impair } = await meet(ctx, installDevices), { page } = viewer.view;
  for (const input of ["microphone", "camera", "screen"]) await presenter.ask(5, input, true);
  const [camera, screen] = await all(["camera", "screen_share"].map((source) => Playback.observe(viewer, "presenter", source)));
  await all([camera.advances("decoded", 5), screen.advances("decoded", 1)]);
  await office.deployment.network.connect("chromium", "paris", { ...PATH, loss: 0.25, burst: 2, oneWay: true });
  await shows(presenter.view.page, "#low-bandwidth-offer");
  const quality = await page.getAttribute("#place-bars", "data-quality");
  assert(quality === "good", `the listener is rated "${quality}" for the speaker's loss`);

  await impair("chromium", {});
  await impair("home", { loss: 0.15, burst: 2, oneWay: true });
  await shows(page, "#low-bandwidth-offer");
  await page.screenshot({ path: path.join(office.deployment.out, "offer.png") });
  const repairs = await viewer.do(5, async (c) => [...(await c.remote("presenter", "microphone").receiver.getStats()).values()].find((r) => r.type === "inbound-rtp").nackCount);
  assert(repairs > 0, "the page requests no lost audio");
  await page.click("#low-bandwidth-offer");
  await until("the camera is no longer received", 5, async () => !(await camera.counters()).id);
  await screen.advances("decoded", 5);
  await impair("home", {});
  for (const button of ["#more", "#low-bandwidth"]) await page.click(button);
  await camera.advances("decoded", 5);
}

const act = (act, name, run) => ({ name: `page-${act}`, cases: [{ name, seconds: 60, run }] });

export default [
  ...["chromium", "firefox"].map((browser) => act(
    `slow-lines-${browser}`, `a document scrolled in ${browser} can be followed at 800 and 400 kbit/s`,
    (ctx) => slowLines(ctx, browser),
  )),
  act("slide-on-phone", "the newest presenter's slide fills a phone, and can be zoomed", phone),
  act("poor-line", "only the participant with the poor line is offered the low-bandwidth mode", poorLine),
];
