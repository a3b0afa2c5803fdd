// Random bursts of faults and actions with five Chromium participants and three node processes, checked against the
// invariants of bench/robustness/history. Three participants with LiveKit's Python SDK go through the same faults.
// Seeds 1 to 4 are a rolling upgrade from the binary --older, and a drain, a kill and a restart of each node in turn.
//
//   node bench/e2e/run.mjs bursts [--seed 1] [--bursts 44] [--older bin/maille-released]
import path from "node:path";
import { assert } from "../lib/check.mjs";
import { file } from "../lib/site.mjs";
import { standing } from "../lib/standing.mjs";
import { Burst } from "./burst.mjs";
import { Rig } from "./rig.mjs";
import { generate, UPGRADE_SEED } from "./schedule.mjs";

// A worker gains threads and answers more slowly with each job. On two cores, its RPCs time out after about 40.
const BURSTS_PER_WORKER = 8;

async function run(ctx, options) {
  const [first, count] = [Number(options.seed), Number(options.bursts)];
  assert([first, count].every((n) => Number.isInteger(n) && n > 0), "--seed and --bursts must be positive integers");
  const [rig, bursts, failed, totals] = [new Rig(), [], new Set(), {}];
  rig.on("page", (event) => bursts.at(-1).record(event));
  rig.on("webhook", (event) => bursts.find(({ main, side }) => [main, side].includes(event.room))?.record(event));
  rig.on("program", (event) =>
    bursts.find(({ programs }) => programs.room === event.room)?.programs.events.push(event));

  async function play(seed) {
    const burst = new Burst(rig, generate(seed));
    bursts.push(burst);
    const faults = burst.schedule.steps.filter((step) => step.duration).map(({ op }) => op);
    const passed = await ctx.report.run(`seed ${seed}: ${faults.join(", ")}`, 60, async () => {
      const { violations, counts } = await burst.run();
      for (const [, name, n] of counts.matchAll(/^(.*?) +(\d+)$/gm)) totals[name] = (totals[name] ?? 0) + Number(n);
      assert(violations.length === 0, violations.join("\n"));
    }, () => standing.collect());
    if (!passed) failed.add(seed);
  }

  ctx.room = "logs";
  await rig.start(ctx, first === UPGRADE_SEED ? path.resolve(options.older) : ctx.binary);
  await rig.healthy();
  for (let seed = first; seed < first + count; seed++) {
    if ((seed - first) % BURSTS_PER_WORKER === 0) await rig.startWorker(`${seed}-worker`);
    await play(seed);
  }
  for (const burst of bursts) {
    for (const violation of await burst.checkDepartures()) {
      console.log(`FAIL seed ${burst.schedule.seed}: ${violation}`);
      failed.add(burst.schedule.seed);
    }
  }
  for (const name of Object.keys(totals).sort()) console.log(`  ${name}: ${totals[name]}`);
  const seconds = Math.round((Date.now() - ctx.report.started) / 1000);
  console.log(`${count - failed.size} of ${count} bursts without a violation, ${seconds} s`);
  for (const seed of failed) console.log(`replay: make bursts ARGS='--seed ${seed} --bursts 1'`);
  if (failed.size > 0) process.exitCode = 1;
}

/** @type {import("../lib/suite.mjs").Suite} */
export default {
  options: {
    seed: { type: "string", default: "1" },
    bursts: { type: "string", default: "44" },
    older: { type: "string", default: "bin/maille-released" },
  },
  routes: {
    "/": file("bursts/page/index.html"),
    "/participant.mjs": file("bursts/page/participant.mjs"),
    "/roster.mjs": file("bursts/page/roster.mjs"),
  },
  run,
};
