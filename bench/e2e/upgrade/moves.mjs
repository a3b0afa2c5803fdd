// Chromium resumes its sessions on nodes of another release, with which it may negotiate another DTLS version.
import { continuousMicrophone, longestGap, recordPlayout } from "../acts/timings/failover.mjs";
import { assert, until } from "../lib/check.mjs";
import { cli } from "../lib/cli.mjs";
import { all, Deployment } from "../lib/deployment.mjs";
import { assertHybrid } from "../lib/keyexchange.mjs";
import { others, pairs } from "../lib/people.mjs";

// Signalling enters through a third node, which is too far away to receive the media.
const [OLDER, CURRENT, ENTRY] = ["older", "current", "entry"];
const CLIENTS = ["1pc", "2pc"];

/** Runs `maille node` for the older node. */
const onOlder = (ctx, command) => cli(ctx.binary, "node", command, OLDER, "--admin", new URL(ctx.deployment.nodes[OLDER].admin).host);

async function meet(ctx) {
  const pathOf = (a, b) => ({ rtt: [a, b].includes(ENTRY) ? 20 : 2 });
  const deployment = (ctx.deployment = await Deployment.start(ctx, { regions: [OLDER, CURRENT, ENTRY], binaries: ctx.binaries, pathOf }));
  for (const client of CLIENTS) {
    const room = { publishDefaults: { dtx: false } };
    const person = await deployment.enter({ name: client, browser: "chromium", client, region: OLDER, entry: ENTRY, prepare: continuousMicrophone, room });
    await person.ask(10, "microphone", true);
  }
  for (const p of Object.values(ctx.people)) await p.do(5, recordPlayout, others(ctx, p).map(({ name }) => name));
  await talk(ctx, "first");
}

/** Waits until audio and a message have passed in both directions. */
function talk(ctx, text) {
  return all([...pairs(ctx)].map(async ([to, from]) => {
    await longestGap(to, from, Date.now());
    await from.ask(5, "publishData", text, { reliable: true });
    await until(`${to.name} receives data from ${from.name}`, 5, async () => (await to.seen({ type: "data", text })).length === 1);
  }));
}

/** Causes a fault, and waits until all sessions have resumed in a region. */
async function move(ctx, region, fault) {
  const people = Object.values(ctx.people);
  const marks = await all(people.map((p) => p.mark()));
  await fault();
  for (const [i, p] of people.entries()) {
    await p.reconnected(marks[i]);
    const { sid, now } = await p.do(5, ({ room }) => ({ sid: room.localParticipant.sid, now: room.engine.latestJoinResponse.serverInfo.region }));
    assert(sid === p.sid && now === region, `${p.name} has the session ${sid} in ${now}, not ${p.sid} in ${region}`);
  }
  await talk(ctx, `in ${region}`);
}

async function toCurrent(ctx) {
  for (const p of Object.values(ctx.people)) p.sid = await p.do(5, (c) => c.room.localParticipant.sid);
  await move(ctx, CURRENT, () => onOlder(ctx, "drain"));
  await assertHybrid(ctx, Object.values(ctx.people), ctx.deployment.nodes[ENTRY].admin);
}

async function toOlder(ctx) {
  const { deployment } = ctx;
  await onOlder(ctx, "undrain");
  await deployment.ready([OLDER], 10);
  await move(ctx, OLDER, () => deployment.crash(CURRENT));
}

export const moves = {
  name: "upgrade-moves",
  allow: { reconnects: CLIENTS },
  cases: [
    { name: "two participants meet on the previous release", seconds: 60, vital: true, run: meet },
    { name: "a drain moves them to this release, with post-quantum keys", seconds: 60, vital: true, run: toCurrent },
    { name: "a failover moves them back", seconds: 60, run: toOlder },
  ],
};
