// An operator drains a node under a meeting: its people go on elsewhere, and nobody loses much.
import { nodes } from "../../lib/addresses.mjs";
import { assert, until } from "../../lib/check.mjs";
import { cli } from "../../lib/cli.mjs";
import { assertHybrid } from "../../lib/keyexchange.mjs";
import { others, Person } from "../../lib/people.mjs";

async function enter(ctx) {
  for (const who of [
    { name: "ada", url: nodes.paris.ws, region: "paris" },
    { name: "amy", url: nodes.paris.ws, region: "paris", v0: true },
    { name: "blaise", url: nodes.lyon.ws, region: "lyon" },
  ]) {
    ctx.people[who.name] = await Person.enter(ctx, ctx.room, who);
  }
  for (const p of Object.values(ctx.people)) {
    for (const from of others(ctx, p)) {
      await until(`${p.name} sees ${from.name}`, 20, async () => ((await p.received())[`${from.name}/camera`]?.frames ?? 0) > 60);
    }
  }
}

/** Notes the longest time between two frames of each picture, from now on. */
const watchGaps = (c) => {
  window.LivekitClient.setLogLevel("warn"); // passing debug messages to the test would slow the resume down
  window.gaps = {};
  for (const [identity, p] of c.room.remoteParticipants) {
    const el = p.getTrackPublication("camera").track.attachedElements[0];
    let last = performance.now();
    const next = () => {
      const now = performance.now();
      window.gaps[identity] = Math.max(window.gaps[identity] ?? 0, now - last);
      last = now;
      el.requestVideoFrameCallback(next);
    };
    el.requestVideoFrameCallback(next);
  }
};

const people = async (ctx, node) => JSON.parse(await cli(ctx.binary, "room", "show", ctx.room, "--json")).nodes.find((n) => n.node === node)?.participants.length ?? 0;

async function drain(ctx) {
  const all = Object.values(ctx.people);
  for (const p of all) await p.do(5, watchGaps);
  const sids = await Promise.all(all.map((p) => p.do(5, (c) => c.room.localParticipant.sid)));
  const said = await cli(ctx.binary, "node", "drain", "paris", "--wait");
  assert(/0 participants/.test(said), `drain said: ${said}`);
  assert((await fetch(`${nodes.paris.http}/readyz`)).status === 503, "a draining node tells load balancers that it is ready");
  for (const p of all) {
    for (const from of others(ctx, p)) {
      const before = (await p.received())[`${from.name}/camera`]?.frames ?? 0;
      await until(`${p.name} sees ${from.name} go on`, 15, async () => ((await p.received())[`${from.name}/camera`]?.frames ?? 0) > before + 15);
    }
  }
  const now = await Promise.all(all.map((p) => p.do(5, (c) => c.room.localParticipant.sid)));
  assert(now.join() === sids.join(), `sessions ended: ${sids} became ${now}`);
  const gaps = await Promise.all(all.map((p) => p.do(5, () => window.gaps)));
  // Starting the command any earlier would take CPU time from the last client's handshake.
  assert((await people(ctx, "paris")) === 0, "people are left on the drained node");
  await assertHybrid(ctx, all);
  const longest = Math.max(...gaps.flatMap((g) => Object.values(g)));
  ctx.report.measure("drain: longest video freeze", longest, "ms");
  console.log(`     ${all.map((p, i) => `${p.name}: ${Object.entries(gaps[i]).map(([of, ms]) => `${of} ${Math.round(ms)} ms`).join(", ")}`).join("; ")}`);
}

async function undrain(ctx) {
  await cli(ctx.binary, "node", "undrain", "paris");
  await until("paris is ready again", 10, async () => (await fetch(`${nodes.paris.http}/readyz`)).status === 200);
  ctx.people.zoe = await Person.enter(ctx, `${ctx.room}-after`, { name: "zoe", url: nodes.paris.ws, region: "paris" });
  const shown = JSON.parse(await cli(ctx.binary, "room", "show", `${ctx.room}-after`, "--json"));
  assert(shown.nodes.some((n) => n.node === "paris" && n.participants.length === 1), "nobody is placed on the node after the drain");
}

export default [
  { name: "three meet", seconds: 60, run: enter, vital: true },
  { name: "people go on elsewhere", seconds: 90, run: drain, allow: { reconnects: ["ada", "amy"] } },
  { name: "the node takes people again", seconds: 40, run: undrain },
];
