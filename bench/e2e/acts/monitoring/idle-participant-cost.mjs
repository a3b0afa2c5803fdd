// The goroutines and the memory that an idle participant costs, and that none are left afterwards.
import { spawn } from "node:child_process";
import { nodes } from "../../lib/addresses.mjs";
import { assert, Failure, until, within } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";

const IDLE = 50;

/** go_goroutines and the like, from a node's /metrics. */
async function gauges(names) {
  const text = await (await fetch("http://127.0.0.1:6789/metrics", { signal: AbortSignal.timeout(5000) })).text();
  return Object.fromEntries(names.map((n) => [n, Number(text.match(new RegExp(`^${n} (.+)$`, "m"))?.[1])]));
}

/** The least of a few readings: what is alive for long, without what is just passing. */
async function least(count = 10) {
  const names = ["go_goroutines", "go_memstats_heap_alloc_bytes", "go_memstats_stack_inuse_bytes", "process_resident_memory_bytes"];
  let low = {};
  for (let i = 0; i < count; i++) {
    const now = await gauges(names);
    for (const n of names) low[n] = Math.min(low[n] ?? Infinity, now[n]);
    await new Promise((r) => setTimeout(r, 200));
  }
  return { goroutines: low[names[0]], heap: low[names[1]], stacks: low[names[2]], resident: low[names[3]] };
}

async function idle(ctx) {
  // A collector that runs often leaves little but what is alive.
  await Deployment.start(ctx, { dev: ["--loudest", "0"], regions: ["paris"], env: { GOGC: "10" } });
  const crowd = async (count, meanwhile) => {
    // The process plays a plan (bench/load/plan.go), writes a line each second, and lets everybody leave when its input ends.
    const child = spawn(ctx.binary, ["bench", "agent"], { stdio: ["pipe", "pipe", "inherit"] });
    const groups = [{ region: "paris", url: nodes.paris.ws, room: "idle", people: count }];
    child.stdin.write(JSON.stringify({ key: { id: "devkey", secret: "secret" }, ramp: 5e9, duration: 600e9, groups }));
    let said = "";
    child.stdout.on("data", (d) => (said += d));
    const ended = new Promise((resolve) => child.once("exit", resolve));
    try {
      await until(`${count} idle participants join`, 60, async () => {
        if (child.exitCode !== null) throw new Failure(`maille bench agent ended: ${said}`);
        return said.includes(`"people":${count},`);
      });
      await meanwhile?.();
    } finally {
      child.stdin.end();
      await within("the idle participants leave", 30, ended).catch(() => child.kill("SIGKILL"));
    }
    assert(said.includes('{"result":'), `maille bench agent said "${said.trim()}"`);
  };
  // The first participant makes what a node and the room keep.
  let before;
  await crowd(1, async () => (before = await least()));
  let during;
  await crowd(IDLE + 1, async () => (during = await least()));
  const each = (k) => (during[k] - before[k]) / IDLE;
  const kB = (n) => `${Math.round(n / 1000)} kB`;
  const cost = { goroutines: each("goroutines"), heap: each("heap"), stacks: each("stacks"), resident: each("resident") };
  ctx.report.figure(`an idle participant (of ${IDLE})`, `${cost.goroutines.toFixed(1)} goroutines, ${kB(cost.heap)} heap, ${kB(cost.stacks)} stacks, ${kB(cost.resident)} resident`, cost);
  let extra;
  await until("every goroutine of those who left has ended", 40, async () => {
    const now = (await gauges(["go_goroutines"])).go_goroutines;
    // The one who waited in the room before held some too: without anyone there must be fewer.
    extra = now - before.goroutines;
    return extra <= 0 || { now, before: before.goroutines };
  });
  ctx.report.figure("goroutines left behind when all have gone", `${Math.max(0, extra)}`, { extra });
}

export default [{ name: "what an idle participant costs, and that nothing stays", seconds: 150, run: idle }];
