// Acts: cases that share a room and its people. What an act opens is closed when it
// ends, whatever happened in it. An act or a case declares in its allow field what the standing
// checks tolerate while it runs (Allowance in standing.mjs).
import { writeFile } from "node:fs/promises";
import path from "node:path";
import { within } from "./check.mjs";
import { cli } from "./cli.mjs";
import { standing } from "./standing.mjs";

/** Whether --only asks for this case; the vital ones of an act come along. */
const wanted = (only, act, c) => !only || only.some((text) => `${act.name}: ${c.name}`.includes(text));

export const asked = (only, act) => act.cases.some((c) => wanted(only, act, c));

/**
 * Plays an act. It is replayed once, in another room, if the machine was starved during its first failure, from which
 * later ones may follow. Only a pass in the replay excuses a failure, and nothing excuses an error in a node's log.
 */
export async function play(ctx, act, only, alive) {
  if (!asked(only, act)) return;
  const attempt = async (room) => {
    const start = ctx.report.results.length;
    await playOnce(ctx, act, room, only, alive);
    return ctx.report.results.slice(start);
  };
  const failures = (await attempt(act.name)).filter((r) => r.error);
  const logged = failures.some((r) => r.violated.some((v) => v.kind === "errors"));
  if (ctx.keep || !failures[0]?.starved || logged) return;
  const replay = await attempt(`${act.name}-2`);
  for (const failure of failures) failure.unsteady = replay.some((r) => r.name === failure.name && !r.error && !r.skipped);
}

/** Runs a case under the standing checks. Its result says, after a failure, whether the machine was starved. */
async function runCase(ctx, act, c) {
  const started = Date.now();
  const revoke = c.allow && standing.allow(c.allow);
  await ctx.report.run(`${act.name}: ${c.name}`, c.seconds, () => c.run(ctx), () => standing.collect());
  const result = ctx.report.results.at(-1);
  await revoke?.();
  if (result.error) {
    result.starved = await ctx.starvation.since(started);
    console.log(`     ${result.starved ? `starved: ${result.starved}` : "the machine was not starved"}`);
  }
  return result;
}

/**
 * Runs the cases of an act in order. A vital case that fails ends the act; alive says
 * whether it makes sense to go on.
 */
export async function playOnce(ctx, act, room = act.name, only = null, alive = () => {}) {
  Object.assign(ctx, { room, people: {}, guests: [], undo: [] });
  console.log(`-- ${room}`);
  standing.allow(act.allow);
  try {
    for (const c of act.cases) {
      if (!c.vital && !wanted(only, act, c)) continue;
      alive();
      const { error, skipped } = await runCase(ctx, act, c);
      if (error) await evidence(ctx, `${room} ${c.name}`);
      if ((error || skipped) && c.vital) return;
    }
  } finally {
    if (!ctx.keep) await runCase(ctx, act, { name: "teardown", seconds: 120, run: strike });
    standing.reset();
  }
}

/** Closes what an act left open: people, guests, then whatever it noted in ctx.undo. */
async function strike(ctx) {
  const views = [...Object.values(ctx.people), ...ctx.guests.map((g) => g.view)];
  await Promise.allSettled(views.map((v) => within("a page closes", 8, v.close())));
  for (const undo of ctx.undo.reverse()) await within("an act is cleared away", 15, undo()).catch((err) => console.log(`     ${err.message}`));
}

/** What everyone saw, and what the nodes say, at the moment of a failure. */
async function evidence(ctx, name) {
  const at = path.join(ctx.out, `failed-${name.replace(/[^a-z0-9]+/gi, "-").slice(0, 50)}`);
  const views = [...Object.values(ctx.people), ...ctx.guests].map((p) => p.view);
  const facts = {};
  const look = async () => {
    for (const v of views) await within("a screenshot", 5, v.page.screenshot({ path: `${at}-${v.name}.png` })).catch(() => {});
    for (const args of [["status", "--json"], ["room", "show", ctx.room, "--json"]]) {
      facts[args[0]] = await cli(ctx.binary, ...args).then(JSON.parse).catch(String);
    }
    for (const p of Object.values(ctx.people)) {
      facts[p.name] = {
        sent: await p.ask(5, "sent").catch(String),
        received: await p.received().catch(String),
        events: (await p.seen({}).catch(() => [])).slice(-60),
        console: p.view.lines.slice(-40),
      };
    }
  };
  await within("evidence", 40, look()).catch(() => {});
  await writeFile(`${at}.json`, JSON.stringify(facts, null, 1));
}
