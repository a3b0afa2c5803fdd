// Random bursts of faults and actions with five Chromium participants and three node processes, checked against the
// invariants of bench/robustness/history.
//
//   node bench/e2e/bursts/run.mjs --maille bin/maille --out bench/out/bursts [--seed 1] [--bursts 40]
import { mkdir, rm } from "node:fs/promises";
import path from "node:path";
import { parseArgs } from "node:util";
import { assert, Report } from "../lib/check.mjs";
import { file, site } from "../lib/site.mjs";
import { standing } from "../lib/standing.mjs";
import { Burst } from "./burst.mjs";
import { Rig } from "./rig.mjs";
import { generate } from "./schedule.mjs";

const { values: options } = parseArgs({
  options: {
    maille: { type: "string", default: "bin/maille" },
    out: { type: "string", default: "bench/out/bursts" },
    seed: { type: "string", default: "1" },
    bursts: { type: "string", default: "40" },
  },
});
const [first, count] = [Number(options.seed), Number(options.bursts)];
assert([first, count].every((n) => Number.isInteger(n) && n > 0), "--seed and --bursts must be positive integers");
const out = path.resolve(options.out);
await rm(out, { recursive: true, force: true });
await mkdir(out, { recursive: true });
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(130));

const routes = { "/": file("bursts/page/index.html"), "/participant.mjs": file("bursts/page/participant.mjs"), "/roster.mjs": file("bursts/page/roster.mjs") };
const ctx = { binary: path.resolve(options.maille), out, room: "logs", undo: [], site: await site(routes) };
const [rig, report, bursts, failed, totals] = [new Rig(), new Report(), [], new Set(), {}];
rig.on("page", (event) => bursts.at(-1).record(event));
rig.on("webhook", (event) => bursts.find(({ main, side }) => [main, side].includes(event.room))?.record(event));

async function play(seed) {
  const burst = new Burst(rig, generate(seed));
  bursts.push(burst);
  const faults = burst.schedule.steps.filter((step) => step.duration).map(({ op }) => op);
  const passed = await report.run(`seed ${seed}: ${faults.join(", ")}`, 60, async () => {
    const { violations, counts } = await burst.run();
    for (const [, name, n] of counts.matchAll(/^(.*?) +(\d+)$/gm)) totals[name] = (totals[name] ?? 0) + Number(n);
    assert(violations.length === 0, violations.join("\n"));
  }, () => standing.collect());
  if (!passed) failed.add(seed);
}

try {
  await rig.start(ctx);
  await rig.healthy();
  for (let seed = first; seed < first + count; seed++) await play(seed);
  for (const burst of bursts) {
    for (const violation of await burst.checkDepartures()) {
      console.log(`FAIL seed ${burst.schedule.seed}: ${violation}`);
      failed.add(burst.schedule.seed);
    }
  }
} finally {
  for (const undo of ctx.undo.reverse()) await undo();
}
for (const name of Object.keys(totals).sort()) console.log(`  ${name}: ${totals[name]}`);
console.log(`${count - failed.size} of ${count} bursts without a violation, ${Math.round((Date.now() - report.started) / 1000)} s; artefacts: ${out}`);
for (const seed of failed) console.log(`replay: make bursts ARGS='--seed ${seed} --bursts 1'`);
process.exit(failed.size > 0 ? 1 : 0);
