// An application that has not updated livekit-client (livekit-client-old in package.json) meets a current client.
import { forward } from "../../lib/balancer.mjs";
import { assert, until } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { pairs, Person } from "../../lib/people.mjs";
import { file, site } from "../../lib/site.mjs";
import { framesFlow } from "../network/https-acme.mjs";

/** Starts a load balancer that prefers Lyon, and returns its URL. The old SDK cannot name a region: it supports no query in the URL. */
async function loadBalancer(ctx) {
  const server = await forward(() => new URL(ctx.deployment.nodes[ctx.deployment.child("lyon") ? "lyon" : "paris"].http));
  ctx.undo.push(async () => server.close());
  return `ws://127.0.0.1:${server.address().port}`;
}

async function join(ctx) {
  const deployment = (ctx.deployment = await Deployment.start(ctx, { settings: () => ({ drain_s: 1 }) }));
  const oldSite = await site({ "/livekit-client.umd.js": file("node_modules/livekit-client-old/dist/livekit-client.umd.js") });
  ctx.undo.push(async () => oldSite.close());
  const { key, nodes } = deployment;
  ctx.people.old = await Person.enter({ ...ctx, key, site: oldSite }, ctx.room, { name: "old", url: await loadBalancer(ctx) });
  ctx.people.current = await Person.enter({ ...ctx, key }, ctx.room, { name: "current", url: nodes.marseille.ws });
  const versions = await Promise.all(Object.values(ctx.people).map((p) => p.do(5, () => window.LivekitClient.version)));
  assert(versions[0] !== versions[1], `both participants use ${versions[0]}`);
  ctx.report.figure("livekit-client", versions.join(" and "));
}

/** Checks video, audio and reliable data in both directions. */
async function exchange(ctx, text) {
  await framesFlow(Object.values(ctx.people));
  for (const [to, from] of pairs(ctx)) {
    const energy = async () => (await to.received())[`${from.name}/microphone`].energy;
    const before = await energy();
    await until(`${to.name} hears ${from.name}`, 10, async () => (await energy()) > before);
    await from.ask(8, "publishData", text, { reliable: true });
    await until(`${to.name} receives "${text}" once`, 8, async () => (await to.seen({ type: "data", from: from.name, text })).length === 1);
  }
}

async function failover(ctx) {
  const { old, current } = ctx.people;
  const region = await old.do(5, (c) => c.room.engine.latestJoinResponse.serverInfo.region);
  assert(region === "lyon", `the old client was placed in ${region}`);
  const mark = await old.mark();
  await ctx.deployment.crash(region);
  await old.reconnected(mark);
  await exchange(ctx, "after the failover");
  assert((await old.do(5, (c) => c.room.localParticipant.sid)) === old.joined.sid, "the old client rejoined instead of resuming");
  assert((await current.seen({ type: "left" })).length === 0, "the current client saw the old one leave");
}

export default [
  { name: "an old and a current client join and publish", seconds: 60, run: join, vital: true },
  { name: "they exchange video, audio and data", seconds: 40, run: (ctx) => exchange(ctx, "hello") },
  { name: "the old client resumes after its node is killed", seconds: 60, run: failover, allow: { reconnects: ["old"] } },
];
