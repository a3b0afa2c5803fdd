// One sender and one viewer on the built-in page, each with a browser and a network of their own.
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { arrange, RATIO } from "../../../node/web/page/state/layout/stage.js";
import { legibility } from "../acts/page/screen-share.mjs";
import { until } from "../lib/check.mjs";
import { all } from "../lib/deployment.mjs";
import { openOffice, PATH } from "../lib/meetingservice.mjs";
import { Playback } from "../lib/playback.mjs";
import { restingFrame, shareDocument } from "../page/document.mjs";
import { similarity } from "./footage.mjs";
import { gridSize, resize, sampledFrames, sampleFrames } from "./page/viewer.mjs";

const WINDOW = { width: 1280, height: 720 };
const SLOW_LINE = { ...PATH, rate: 400_000, oneWay: true };
/** In ms, for the bandwidth estimates, and for an encoder's rate control after a keyframe. */
const RAMP_TIME = 8000, SETTLE_TIME = 1500;
/** In ms, for measuring the signalling and keep-alives that a participant has only once. */
const IDLE_TIME = 2500;
const SAMPLES = 20;

/**
 * @typedef {object} Result Rates are in kbit/s and include all IP packets in both directions. CPU is in cores.
 * @property {string} view
 * @property {number} participants
 * @property {string} codec
 * @property {number} height of the decoded frames
 * @property {number} fps decoded
 * @property {number} quality SSIM, or the share of a document's words that OCR reads
 * @property {number} senderRate
 * @property {number} viewerRate
 * @property {number} payloadRate the part of viewerRate that is video
 * @property {number} meetingRate of all participants; for cameras, calculated as if each sent and viewed like these
 * @property {number} senderCPU
 * @property {number} viewerCPU
 */

async function meet(ctx, chromiumFlags, prepare) {
  const clientSites = ["sender", "viewer"];
  const { deployment, enter } = await openOffice(ctx, { clientSites, chromiumFlags });
  const [sender, viewer] = await all(clientSites.map(async (name) => {
    const instance = await deployment.launch("chromium", name, name);
    const person = await enter(name, { instance, prepare, context: { viewport: WINDOW } });
    const devTools = await instance.newBrowserCDPSession();
    return Object.assign(person, { devTools, site: deployment.network.sites[name] });
  }));
  const narrow = () => deployment.network.connect("paris", "viewer", SLOW_LINE);
  return { sender, viewer, out: deployment.out, narrow };
}

async function usage({ devTools, site }) {
  const [program, ...args] = site.command("ip", "-json", "-statistics", "link", "show", site.device);
  const { rx, tx } = JSON.parse((await promisify(execFile)(program, args)).stdout)[0].stats64;
  const { processInfo } = await devTools.send("SystemInfo.getProcessInfo");
  return { kbit: (rx.bytes + tx.bytes) / 125, cpu: processInfo.reduce((sum, { cpuTime }) => sum + cpuTime, 0) };
}

/** Returns the rates during an action. */
async function measure({ sender, viewer }, playback, action) {
  async function read() {
    const at = performance.now();
    const [sent, viewed, video] = await all([usage(sender), usage(viewer), playback.counters()]);
    const totals = {
      fps: video.decoded, senderRate: sent.kbit, viewerRate: viewed.kbit, payloadRate: video.bytes / 125,
      senderCPU: sent.cpu, viewerCPU: viewed.cpu,
    };
    return { at, video, totals };
  }
  const before = await read();
  await action();
  const { at, video, totals } = await read(), seconds = (at - before.at) / 1000;
  const rates = Object.entries(totals).map(([name, total]) => [name, (total - before.totals[name]) / seconds]);
  return { codec: video.codec?.replace("video/", ""), height: video.height, ...Object.fromEntries(rates) };
}

/** Waits until the viewer has the layer for a tile, and the sender has stopped those above it. */
const awaitLayer = (sender, playback, tile) => until("the layers fit the tile", 20, async () => {
  const { height } = await playback.counters(), sent = await sender.ask(5, "sent");
  return height < 2 * tile.height && !sent.some((layer) => layer.active && layer.frameHeight > height) || height;
});

/**
 * Measures a camera in the tiles of meetings of 2, 4 and 10, and in a call of two over a slow line.
 * @param {object} ctx the act's context
 * @param {string} camera a file from makeCamera
 * @param {number} seconds for each of these
 * @returns {Promise<Result[]>}
 */
export async function filmFace(ctx, camera, seconds) {
  const meeting = await meet(ctx, [`--use-file-for-fake-video-capture=${camera}`]), { sender, viewer } = meeting;
  const playback = await Playback.observe(viewer, "sender", "camera"), views = [];
  await sender.ask(15, "camera", true);
  await playback.advances("decoded", 1);
  for (const [view, participants] of [["2", 2], ["4", 4], ["10", 10], ["slow", 2]]) {
    if (view === "slow") await meeting.narrow();
    const grid = await viewer.do(5, gridSize);
    // In a call of two, the other participant fills the stage.
    const { width } = arrange(participants === 2 ? 1 : participants, grid.width, grid.height, false).tile;
    const tile = { width, height: Math.round(width / RATIO) };
    await viewer.do(5, resize, tile);
    if (participants > 2) await awaitLayer(sender, playback, tile);
    await sleep(participants > 2 ? SETTLE_TIME : RAMP_TIME);
    const sample = () => viewer.do(2 * seconds + 10, sampleFrames, SAMPLES, 1000 * seconds / SAMPLES);
    const rates = await measure(meeting, playback, sample);
    views.push({ result: { view, participants, ...rates }, tile, frames: await viewer.do(30, sampledFrames) });
  }
  await sender.ask(5, "camera", false);
  await sleep(SETTLE_TIME);
  const { viewerRate: idleRate } = await measure(meeting, playback, () => sleep(IDLE_TIME));
  return all(views.map(async ({ result, tile, frames }) => {
    const decoded = frames.map((frame) => ({ ...frame, luma: Buffer.from(frame.luma, "base64") }));
    const quality = await similarity(decoded, camera, tile, path.join(meeting.out, result.view));
    const n = result.participants, meetingRate = n * (result.senderRate + (n - 1) * (result.viewerRate - idleRate));
    return { ...result, quality, meetingRate };
  }));
}

/**
 * Measures a document that scrolls and rests, over a fast and a slow line.
 * @param {object} ctx the act's context
 * @param {number} rests the number to read on each line
 * @returns {Promise<Result[]>}
 */
export async function showDocument(ctx, rests) {
  const meeting = await meet(ctx, [], shareDocument), { sender, viewer } = meeting;
  const playback = await Playback.observe(viewer, "sender", "screen_share"), results = [];
  await sender.ask(5, "screen", true);
  for (const view of ["text", "text-slow"]) {
    if (view === "text-slow") await meeting.narrow();
    await sleep(RAMP_TIME);
    await viewer.do(10, restingFrame); // so that the measurement covers whole cycles
    const frames = [];
    const rates = await measure(meeting, playback, async () => {
      while (frames.length < rests) {
        const file = path.join(meeting.out, `${view}-${frames.length}.png`);
        await writeFile(file, await viewer.do(10, restingFrame), "base64");
        frames.push({ file, text: await sender.do(5, () => window.restingText) });
      }
    });
    const read = await all(frames.map(legibility));
    const quality = read.reduce((a, b) => a + b) / rests;
    results.push({ view, participants: 2, ...rates, quality, meetingRate: rates.senderRate + rates.viewerRate });
  }
  return results;
}
