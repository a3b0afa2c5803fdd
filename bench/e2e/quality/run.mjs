// Measures the built-in page's video quality, bits and CPU time, alternating between builds. See bench/README.md.
//
//   node bench/e2e/quality/run.mjs --maille BINARY [--maille BINARY]... [--seconds 6] [--rests 3] CLIP...
import { mkdir, rm, writeFile } from "node:fs/promises";
import path from "node:path";
import { parseArgs } from "node:util";
import { playOnce } from "../lib/act.mjs";
import { Report } from "../lib/check.mjs";
import { site } from "../lib/site.mjs";
import { StarvationMonitor } from "../lib/starvation.mjs";
import { makeCamera } from "./footage.mjs";
import { filmFace, showDocument } from "./meeting.mjs";

/** The decimal places of each figure. */
const FIGURES = {
  height: 0, fps: 1, quality: 4, senderRate: 0, viewerRate: 0, payloadRate: 0, meetingRate: 0,
  senderCPU: 2, viewerCPU: 2,
};

const { values: options, positionals: clips } = parseArgs({
  allowPositionals: true,
  options: {
    maille: { type: "string", multiple: true, default: ["bin/maille"] },
    out: { type: "string", default: "bench/out/quality" },
    seconds: { type: "string", default: "6" },
    rests: { type: "string", default: "3" },
  },
});
const seconds = Number(options.seconds), rests = Number(options.rests), out = path.resolve(options.out);
if (!(seconds > 0 && rests >= 0)) throw new Error("--seconds must be a positive number, and --rests 0 or more");
await rm(out, { recursive: true, force: true });
await mkdir(out, { recursive: true });
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));

const report = new Report(), ctx = { out, report, site: await site(), starvation: new StarvationMonitor() };
const results = [];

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

/** Returns the means of one view and build, over all sources. */
function summarise(view, build) {
  const rows = results.filter((r) => r.view === view && r.build === build);
  const means = Object.entries(FIGURES).map(([name, places]) =>
    [name, Number((rows.reduce((sum, r) => sum + r[name], 0) / rows.length).toFixed(places))]);
  const codec = [...new Set(rows.map((r) => r.codec))].join();
  return { view, build, sources: rows.length, codec, ...Object.fromEntries(means) };
}

for (const clip of clips) {
  const camera = path.join(out, "camera.y4m");
  await makeCamera(clip, camera);
  await withEachBuild(path.parse(clip).name, () => filmFace(ctx, camera, seconds));
  await rm(camera);
}
if (rests > 0) await withEachBuild("document", () => showDocument(ctx, rests));

const views = [...new Set(results.map((r) => r.view))];
console.table(views.flatMap((view) => options.maille.map((build) => summarise(view, build))));
await writeFile(path.join(out, "results.json"), JSON.stringify(results, null, 1));
console.log(`frames and results.json: ${out}`);
process.exit(report.failed.length + report.skipped.length > 0 ? 1 : 0);
