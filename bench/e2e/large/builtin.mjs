// The built-in page joins a meeting of 150 through a slow uplink, with its camera and microphone on. Then participants who
// are not on screen start to speak. Needs root and iproute2.
//
//   node bench/e2e/run.mjs page [--uplink KBIT] [--open-microphones]
//
// The exit code is 0 if the targets are met and 2 if not.
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { launch, open } from "../lib/browser.mjs";
import { installClient } from "../lib/builtin.mjs";
import { file, site } from "../lib/site.mjs";
import { token } from "../lib/token.mjs";
import { addBots, CHROMIUM, deploy, launchInside, limitUplink, PARTICIPANTS, REGIONS, ROOM } from "./meeting.mjs";

const VIEWER = "viewer";
const CHAIR = "speaker-0"; // speaks while the page joins
const SPEAKERS = ["speaker-1", "speaker-2", "speaker-3"];
const CAMERAS_PER_REGION = 5; // together more than a page of tiles
const JOIN_TARGET_MS = 2000;
const SPEAKER_TARGET_MS = 1000;
const TIMEOUT_MS = 5000;
const PAUSE_MS = 2000; // from a speaker's join to the measurement
const SCREENS = {
  laptop: { viewport: { width: 1366, height: 768 } },
  phone: { viewport: { width: 390, height: 740 }, deviceScaleFactor: 2, isMobile: true, hasTouch: true },
};

/** Fills the meeting with bots that take turns to speak. They listen, but watch no video, which leaves the CPU to Chromium. */
async function addAudience(ctx, deployment, mutes) {
  const count = PARTICIPANTS - [VIEWER, CHAIR].length;
  const regions = REGIONS.map((name, i) => {
    const people = Math.floor((count + i) / REGIONS.length);
    return { name, people, cameras: people, microphones: people, muted_cameras: people - CAMERAS_PER_REGION, muted_microphones: mutes ? people : 0 };
  });
  const scenario = path.join(ctx.out, "audience.yaml");
  await writeFile(scenario, JSON.stringify({
    ramp: "10s", duration: "10m", layout: "audio", built_in_page: true, codec: "vp9", frame_rate: 20, regions,
  }));
  await addBots(ctx, deployment, "bots", count, [scenario]);
}

/** Starts a second browser for the speakers, outside the slow uplink. They join the regions in turn. */
async function openSpeakers(ctx, deployment, mutes) {
  const web = await site({ "/": file("large/page/speakers.html"), "/speakers.mjs": file("large/page/speakers.mjs") });
  const executable = path.join(ctx.out, "outside.sh");
  await writeFile(executable, `#!/bin/sh\nexec ${CHROMIUM} "$@"\n`, { mode: 0o755 });
  const browser = await launch({ executable });
  ctx.undo.push(() => web.close(), () => browser.close());
  const { page } = await open(browser, "speakers", web.url, ctx.out, { watch: false });
  let turn = 0;
  return {
    join: (identity) => page.evaluate((o) => globalThis.speakers.join(o), {
      url: deployment.nodes[REGIONS[++turn % REGIONS.length]].ws,
      token: token(ROOM, identity, {}, deployment.key),
      mutes,
      watches: VIEWER, // without a subscriber, the page would send no video
    }),
    speak: () => page.evaluate(() => globalThis.speakers.speak()),
  };
}

/** Runs in the page. Returns when a participant is first heard, and first has a decoded frame on screen, in Unix ms. */
async function perceive({ identity, timeoutMs, mutes, join }) {
  const POLL_MS = 25, AUDIBLE = 0.01, start = Date.now();
  if (join) document.getElementById("go").click();
  const own = (source) => [globalThis.client.remote(identity, source).element];
  const first = async (elements, done) => {
    while (Date.now() - start < timeoutMs) {
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      if (elements().some((element) => element && !element.paused && done(element))) return Date.now();
    }
    return Infinity;
  };
  const { audioContext } = globalThis, analyser = audioContext.createAnalyser(), samples = new Float32Array(analyser.fftSize);
  const inputs = new Map();
  // A shared stream does not name its speaker, so it counts only if all others are muted.
  const audio = first(() => mutes ? [...document.querySelectorAll("audio")] : own("microphone"), (element) => {
    if (!inputs.has(element)) inputs.set(element, audioContext.createMediaStreamSource(element.srcObject));
    inputs.get(element).connect(analyser).getFloatTimeDomainData(samples);
    return samples.some((sample) => sample > AUDIBLE);
  }).finally(() => inputs.forEach((input) => input.disconnect()));
  const video = first(() => own("camera"), (element) => element.videoWidth > 0 && element.getVideoPlaybackQuality().totalVideoFrames > 0 &&
    element.checkVisibility({ visibilityProperty: true }) && element.getBoundingClientRect().bottom <= innerHeight);
  return { start, audio: await audio, video: await video };
}

/** Joins with one screen size. Returns the checks as [met, text]. */
async function visit({ ctx, browser, deployment, speakers, mutes }, screen) {
  const url = `${deployment.nodes.paris.http}/r/${ROOM}#name=${VIEWER}&region=paris&token=${token(ROOM, VIEWER, {}, deployment.key)}`;
  const { page, close } = await open(browser, screen, url, ctx.out, { watch: false, ...SCREENS[screen] });
  await page.evaluate(installClient);
  await page.evaluate(() => { globalThis.audioContext = new AudioContext(); });
  await page.waitForSelector("#mirror");
  await speakers.join(CHAIR);
  await speakers.speak();
  await sleep(PAUSE_MS);
  const joined = await page.evaluate(perceive, { identity: CHAIR, timeoutMs: TIMEOUT_MS, mutes, join: true });
  const heard = [], seen = [], early = [];
  for (const identity of SPEAKERS) {
    await speakers.join(identity);
    await sleep(PAUSE_MS);
    if ((await page.textContent("#grid")).includes(identity)) early.push(identity);
    const [times, start] = await Promise.all([page.evaluate(perceive, { identity, timeoutMs: TIMEOUT_MS, mutes }), speakers.speak()]);
    heard.push(times.audio - start);
    seen.push(times.video - start);
  }
  const count = Number(await page.textContent("#people-count"));
  const elements = `${await page.locator("#grid video").count()} video and ${await page.locator("audio").count()} audio elements`;
  await page.screenshot({ path: path.join(ctx.out, `${screen}.png`) });
  await page.click("#leave");
  await close();
  const timed = (what, times, target) => [Math.max(...times) <= target, `${what} after ${times.join(", ")} ms (target ${target} ms)`];
  return [
    [count === PARTICIPANTS, `${count} participants, ${elements}`],
    timed("join: speaker heard", [joined.audio - joined.start], JOIN_TARGET_MS),
    timed("join: speaker on screen", [joined.video - joined.start], JOIN_TARGET_MS),
    [early.length === 0, `on screen before speaking: ${early.join(", ") || "none"}`],
    timed("new speakers heard", heard, SPEAKER_TARGET_MS),
    timed("new speakers on screen", seen, SPEAKER_TARGET_MS),
  ];
}

/** @type {import("../lib/suite.mjs").Suite} */
export default {
  options: { uplink: { type: "string", default: "1000" }, "open-microphones": { type: "boolean", default: false } },
  async run(ctx, options) {
    const mutes = !options["open-microphones"];
    ctx.room = ROOM;
    const { ns, deployment } = await deploy(ctx);
    await limitUplink(ns, options.uplink);
    const [browser, speakers] = await Promise.all([
      launchInside(ctx, ns, deployment.nodes.paris.http), openSpeakers(ctx, deployment, mutes), addAudience(ctx, deployment, mutes),
    ]);
    for (const screen of Object.keys(SCREENS)) {
      for (const [met, text] of await visit({ ctx, browser, deployment, speakers, mutes }, screen)) {
        console.log(`${met ? "met   " : "MISSED"}  ${screen}: ${text}`);
        if (!met) process.exitCode = 2;
      }
    }
  },
};
