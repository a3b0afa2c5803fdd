// Measures the built-in page's video quality, bits and CPU time, alternating between builds. See bench/README.md.
//
//   node bench/e2e/run.mjs quality --maille BINARY [--maille BINARY]... [--seconds 6] [--rests 3] CLIP...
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
