// Measures the built-in page's video quality, bits and CPU time, alternating between builds.
//
//   node bench/e2e/run.mjs quality --maille BINARY [--maille BINARY]... [--seconds 6] [--rests 3] CLIP...
//
// One Chromium sends and another views, in a window of 1280x720, through a node at 40 ms RTT. Microphones are muted. It
// needs root, ffmpeg and tesseract. Frames and results.json go to bench/out/quality.
// - Faces: the first 120 frames of each clip become a 720p camera at 30 fps. The viewer's tile takes its size in
//   meetings of 2, 4 and 10, and then that of a call of two on a 400 kbit/s line. Quality is the SSIM of 20 frames
//   against their source, at the tile's size.
// - Text: a document scrolls for two seconds and rests for two. Quality is the share of its words that OCR reads
//   after each rest.
// - Bits are all IP packets of each browser, in both directions. A meeting's total is calculated as if every
//   participant sent and viewed like these two. CPU time is that of the whole browser, which renders without a GPU.
//
// Suitable clips are res/Zhling_1280x720.264 of cisco/openh264 (BSD), examples/face/1.mp4, 2.mp4 and 5.mp4 of
// OpenTalker/video-retalking (Apache 2.0), and asl_gestures/sister.mkv of intel-iot-devkit/sample-videos (CC BY 4.0).
// Only the first is filmed in 720p. The first two also served to choose the bitrates.
import { rm, writeFile } from "node:fs/promises";
import path from "node:path";
import { playOnce } from "../lib/act.mjs";
import { assert } from "../lib/check.mjs";
import { makeCamera } from "./footage.mjs";
import { filmFace, showDocument } from "./meeting.mjs";

/** The decimal places of each figure. */
const FIGURES = {
  height: 0, fps: 1, quality: 4, senderRate: 0, viewerRate: 0, payloadRate: 0, meetingRate: 0,
  senderCPU: 2, viewerCPU: 2,
};

/** Returns the means of one view and build, over all sources. */
function summarise(results, view, build) {
  const rows = results.filter((r) => r.view === view && r.build === build);
  const means = Object.entries(FIGURES).map(([name, places]) =>
    [name, Number((rows.reduce((sum, r) => sum + r[name], 0) / rows.length).toFixed(places))]);
  const codec = [...new Set(rows.map((r) => r.codec))].join();
  return { view, build, sources: rows.length, codec, ...Object.fromEntries(means) };
}

async function run(ctx, options, clips) {
  const seconds = Number(options.seconds), rests = Number(options.rests), results = [];
  assert(seconds > 0 && rests >= 0, "--seconds must be a positive number, and --rests 0 or more");

  /**
   * @param {string} source
   * @param {() => Promise<import("./meeting.mjs").Result[]>} measure
   */
  async function withEachBuild(source, measure) {
    for (const [i, build] of options.maille.entries()) {
      ctx.binary = path.resolve(build);
      async function run() {
        for (const result of await measure()) results.push({ source, build, ...result });
      }
      const timeout = 180 + 8 * (seconds + rests);
      await playOnce(ctx, { name: `${source}-${i + 1}`, cases: [{ name: build, seconds: timeout, run }] });
    }
  }

  for (const clip of clips) {
    const camera = path.join(ctx.out, "camera.y4m");
    await makeCamera(clip, camera);
    await withEachBuild(path.parse(clip).name, () => filmFace(ctx, camera, seconds));
    await rm(camera);
  }
  if (rests > 0) await withEachBuild("document", () => showDocument(ctx, rests));

  const views = [...new Set(results.map((r) => r.view))];
  console.table(views.flatMap((view) => options.maille.map((build) => summarise(results, view, build))));
  await writeFile(path.join(ctx.out, "results.json"), JSON.stringify(results, null, 1));
}

/** @type {import("../lib/suite.mjs").Suite} */
export default {
  options: {
    maille: { type: "string", multiple: true, default: ["bin/maille"] },
    seconds: { type: "string", default: "6" },
    rests: { type: "string", default: "3" },
  },
  run,
};
