// 150 members on three nodes, at 100 ms RTT: Chromium, Firefox, and the page's own client without a browser (members.mjs).
// The first key holder has an uplink of 150 kbit/s, and its successor 350.
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { assert, until } from "../../lib/check.mjs";
import { all } from "../../lib/deployment.mjs";
import { file } from "../../lib/site.mjs";
import { REGIONS, Rig, deploy, keysOf, leave, longestSilence, perceives, timeToHear } from "./rig.mjs";

const SIZE = 150, RTT = 100, ROUNDS = 5;
/** In kbit/s, by site. */
const UPLINKS = { holder: 150, successor: 350 };
const SITES = [...Object.keys(UPLINKS), "crowd"];
/** In ms. */
const ARRIVAL_TIME = 60_000, ARRIVAL_LIMIT = 10_000, HANDOVER_TIME = 20_000, SILENCE_LIMIT = 500, EXTRA_LIMIT = 500,
  VANISHED_LIMIT = 4000;

const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1];

/** Starts members.mjs in a site, and returns a function that sends it a request. */
function startMembers(ctx, site) {
  const [program, ...args] = site.command(process.execPath, "--no-warnings", file("acts/encryption/members.mjs"));
  const child = spawn(program, args, { stdio: ["pipe", "pipe", "inherit"] });
  const replies = createInterface(child.stdout)[Symbol.asyncIterator]();
  ctx.undo.push(async () => child.kill("SIGKILL"));
  return async (method, options) => {
    child.stdin.write(`${JSON.stringify({ method, ...options })}\n`);
    const { result, error } = JSON.parse((await replies.next()).value ?? '{"error": "it has exited"}');
    assert(!error, `the members in ${site.name}: ${error}`);
    return result;
  };
}

/** Sets the uplinks of the first two members, or lifts their limits. Each of them uses only the first node. */
async function limitUplinks({ network }, on) {
  for (const [site, kbits] of Object.entries(UPLINKS)) {
    await network.connect(site, REGIONS[0], { rtt: RTT, oneWay: true, ...on && { rate: 1000 * kbits, queue: 16_000 } });
  }
}

async function start(ctx) {
  const pathOf = (_, to) => ({ rtt: REGIONS.includes(to) ? 10 : RTT });
  ctx.deployment = await deploy(ctx, { clientSites: ["chromium", "firefox", ...SITES], pathOf });
  ctx.members = Object.fromEntries(SITES.map((site) => [site, startMembers(ctx, ctx.deployment.network.sites[site])]));
}

async function gather(ctx, encrypted) {
  const { deployment, members } = ctx, rig = ctx.rig = await Rig.open(deployment, encrypted);
  const meeting = { link: rig.meeting.guest, nodes: REGIONS.map((region) => deployment.nodes[region]) };
  for (const site of Object.keys(UPLINKS)) await members[site]("join", { ...meeting, prefix: site, count: 1 });
  const speakers = ctx.speakers = [await rig.enter("Ada", { region: "lyon" })];
  speakers.push(await rig.enter("Firefox", { region: "brest", browser: "firefox" }));
  const count = SIZE - 4;
  await members.crowd("load");
  await members.crowd("join", { ...meeting, prefix: "Firstname Lastname ", count, interval: ARRIVAL_TIME / SIZE });
  ctx.report.measure(`encryption: the thread of ${count} members is busy, ${encrypted ? "with" : "without"} it`,
    Math.round(100 * await members.crowd("load")), "%");
  await all(speakers.map((person) => person.ask(5, "microphone", true)));
  await all(speakers.map((person, i) => perceives(person, [speakers[1 - i].tone])));
}

/** Waits until every member has one list of a size, and returns the reports of those in these sites. */
async function agree({ members, speakers }, sites, size) {
  let reports;
  await until(`${size} members share a key`, 20, async () => {
    reports = (await all(sites.map((site) => members[site]("report")))).flat();
    const browsers = (await all(speakers.map(keysOf))).map(({ code, members: { length } }) => ({ code, listed: length }));
    const others = [...reports, ...browsers].filter(({ code, listed }) => listed !== size || code !== browsers[0].code);
    return others.length === 0 || others.slice(0, 3).map(({ name, listed, error, losses }) => ({ name, listed, error, losses }));
  });
  return reports;
}

async function arrive(ctx) {
  await limitUplinks(ctx.deployment, true);
  await gather(ctx, true);
  // Someone is in once they have a key that the key holder encrypts with, which can be after everyone lists them.
  let waits;
  await until("the key holder uses a key that each member has", ARRIVAL_LIMIT / 1000, async () => {
    const [holder, , ...crowd] = await agree(ctx, SITES, SIZE);
    waits = crowd.map(({ startedAt, received }) => Math.min(...Object.entries(received)
      .map(([epoch, at]) => Math.max(at, holder.used[epoch] ?? Infinity))) - startedAt);
    return waits.every(Number.isFinite);
  });
  ctx.report.figure("encryption: 150 join in a minute, from Join to the key, ms", `median ${median(waits)}, at most ${Math.max(...waits)}`);
  assert((await keysOf(ctx.speakers[0])).members[0].name.startsWith("holder"), "the key holder has been replaced");
  assert(Math.max(...waits) <= ARRIVAL_LIMIT, "someone has waited too long");
}

async function succeed(ctx) {
  const { members, speakers } = ctx, before = await agree(ctx, SITES, SIZE), leftAt = Date.now();
  await members.holder("leave");
  const silences = await all(speakers.map((person, i) => longestSilence(person, speakers[1 - i].tone, () => sleep(HANDOVER_TIME))));
  const reports = await agree(ctx, SITES.slice(1), SIZE - 1);
  const uses = reports.flatMap(({ used }) => Object.entries(used)).filter(([, at]) => at > leftAt);
  const lateness = Math.max(0, ...reports.map(({ received }) => Math.max(...uses.map(([epoch, at]) => (received[epoch] ?? Infinity) - at))));
  const mute = Math.max(...reports.map((report, i) => report.mute - before[i + 1].mute));
  ctx.report.figure("encryption: the key holder of 150 leaves, ms",
    `new key after ${Math.max(...uses.map(([, at]) => at)) - leftAt}; a key late by ${lateness}; tones silent for ${silences}`);
  assert((await keysOf(speakers[0])).members[0].name.startsWith("successor"), "the successor has been replaced");
  assert(lateness + mute === 0 && Math.max(...silences) < SILENCE_LIMIT, "someone has lost audio");
}

async function measureNewcomers(ctx) {
  const delays = [];
  for (let round = 0; round < ROUNDS; round++) {
    const { person, ms } = await timeToHear(ctx.rig, "Newcomer", ctx.speakers[0].tone);
    delays.push(ms);
    await leave(ctx, person);
    await sleep(3000);
  }
  return delays;
}

async function welcome(ctx) {
  await limitUplinks(ctx.deployment, false);
  ctx.delays = await measureNewcomers(ctx);
}

async function vanish(ctx) {
  const { deployment: { network }, rig, speakers } = ctx;
  const cut = (on) => async () => {
    for (const way of [["successor", REGIONS[0]], [REGIONS[0], "successor"]]) await network.cut(...way, on);
  };
  const { person, ms } = await timeToHear(rig, "Newcomer", speakers[0].tone, cut(true));
  ctx.report.measure("encryption: a newcomer among 150 hears the call after the key holder has vanished", ms, "ms");
  await leave(ctx, person);
  await cut(false)();
  assert(ms <= VANISHED_LIMIT, `the newcomer has waited for ${ms} ms`);
}

async function compare(ctx) {
  for (const site of SITES) await ctx.members[site]("leave");
  for (const person of ctx.speakers) await leave(ctx, person);
  await gather(ctx, false);
  const clear = await measureNewcomers(ctx);
  ctx.report.figure("encryption: from Join to the first audio among 150, ms", `${ctx.delays} against ${clear}`);
  assert(median(ctx.delays) - median(clear) <= EXTRA_LIMIT, "a newcomer waits too long");
}

export default {
  name: "encryption-crowd",
  cases: [
    { name: "three nodes start", vital: true, run: start },
    { name: "150 join in a minute, and each has the key within 10 s", run: arrive },
    { name: "the key holder leaves, and nobody loses audio", run: succeed },
    { name: "newcomers hear the call", run: welcome },
    { name: "the key holder vanishes, and a newcomer hears the call within 4 s", run: vanish },
    { name: "without encryption, they hear it at most 0.5 s sooner", run: compare },
  ].map((step) => ({ seconds: 200, ...step })),
};
