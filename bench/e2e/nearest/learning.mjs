// Three regions behind one URL, with the default configuration. Unmodified livekit-client joins from six networks.
import { appendFile } from "node:fs/promises";
import path from "node:path";
import { open } from "../lib/browser.mjs";
import { assert, until } from "../lib/check.mjs";
import { cli } from "../lib/cli.mjs";
import { all, Deployment } from "../lib/deployment.mjs";
import { Person } from "../lib/people.mjs";
import { token } from "../lib/token.mjs";

const REGIONS = ["paris", "marseille", "reunion"];
// RTTs in milliseconds, in the order of REGIONS.
const BACKBONE = { marseille: [16], reunion: [180, 168] };
const BEFORE = { lille: [8, 24, 188], brest: [26, 40, 206], nice: [22, 6, 174], bastia: [42, 28, 196], tampon: [186, 174, 6], mayotte: [214, 202, 36] };
const AFTER = { lille: [50, 24, 188], brest: [48, 14, 182], nice: [22, 46, 200], bastia: [188, 176, 10], tampon: [12, 28, 192], mayotte: BEFORE.mayotte };
const FIREFOX = ["nice", "mayotte"];
// The first session of these networks stays connected, and is moved.
const OVERSEAS = ["tampon", "mayotte"];

const LEARNING_SESSIONS = 5;
const COUNTED_SESSIONS = 10;
const SESSION_MS = 2000; // long enough for the node to measure the RTT
const TOLERANCE_MS = 5;
const REQUIRED_SHARE = 0.95;
const FRAMES_AFTER_MOVE = 20;

async function start(ctx) {
  const rtts = { ...BACKBONE, ...BEFORE };
  const pathOf = (region, site) => ({ rtt: rtts[site][REGIONS.indexOf(region)] });
  const settings = () => ({ region_learning: undefined }); // the default
  const deployment = await Deployment.start(ctx, { regions: REGIONS, clientSites: Object.keys(BEFORE), pathOf, settings });
  Object.assign(ctx, { deployment, placed: {} });
  for (const name of Object.keys(BEFORE)) {
    const browser = await deployment.launch(FIREFOX.includes(name) ? "firefox" : "chromium", name, name);
    // The standing checks would take a page's second session for a reconnect.
    const view = await open(browser, name, deployment.testPage, deployment.out, { watch: false });
    ctx.people[name] = new Person(view, { name, url: deployment.nodes.paris.ws });
    ctx.placed[name] = [];
  }
}

/** Runs in the page, and returns the region that served the session. */
async function visit(_client, url, credential, ms) {
  const room = new globalThis.LivekitClient.Room();
  await room.connect(url, credential);
  const { region } = room.serverInfo;
  await new Promise((resolve) => {
    setTimeout(resolve, ms);
  });
  await room.disconnect();
  return region;
}

/** Runs sessions with new identities, one at a time, until a network has had the given number. */
async function runSessions(ctx, name, total) {
  const person = ctx.people[name];
  while (ctx.placed[name].length < total) {
    const credential = token(name, `user-${ctx.placed[name].length}`, {}, ctx.deployment.key);
    ctx.placed[name].push(await person.do(25, visit, person.url, credential, SESSION_MS));
  }
}

/** Runs in the page. It tracks the longest time without a newly decoded frame, across a rejoin too. */
function watchFrames(client) {
  const watch = { gapMs: 0, frames: 0, at: performance.now(), last: 0 };
  watch.timer = setInterval(async () => {
    const frames = Object.values(await client.received()).find((track) => track.frames)?.frames;
    if (!frames || frames === watch.last) return;
    const at = performance.now();
    if (watch.last) watch.gapMs = Math.max(watch.gapMs, at - watch.at);
    Object.assign(watch, { frames: watch.frames + Math.max(frames - watch.last, 0), at, last: frames });
  }, 100);
  client.watch = watch;
}

function operate(ctx, ...args) {
  return cli(ctx.binary, ...args, "--admin", new URL(ctx.deployment.nodes.paris.admin).host);
}

async function decodesFrames(person) {
  const frames = () => person.do(5, (client) => client.watch.frames);
  const before = await frames();
  await until(`${person.name} decodes video`, 15, async () => (await frames()) >= before + FRAMES_AFTER_MOVE);
}

async function move(ctx) {
  const people = OVERSEAS.map((name) => ctx.people[name]);
  await all(people.map(async (person) => {
    const room = { videoCaptureDefaults: { resolution: { width: 320, height: 180, frameRate: 15 } } };
    const { server } = await person.join(token(ctx.room, person.name, {}, ctx.deployment.key), { room });
    assert(server.region === "paris", `${person.name} started in ${server.region}`);
    ctx.placed[person.name].push(server.region);
    await person.do(5, watchFrames);
  }));
  await all(people.map(decodesFrames));
  for (const person of people) {
    await person.do(5, (client) => Object.assign(client.watch, { gapMs: 0 }));
    await runSessions(ctx, person.name, LEARNING_SESSIONS);
    await until(`${person.name} is served in Réunion`, 25, async () => {
      const { nodes } = JSON.parse(await operate(ctx, "room", "show", ctx.room, "--json"));
      return nodes.some((n) => n.region === "reunion" && n.participants?.some((p) => p.identity === person.name));
    });
    await all(people.map(decodesFrames));
    console.log(`     ${person.name} was moved; longest video gap: ${Math.round(await person.do(5, (client) => client.watch.gapMs))} ms`);
  }
  await all(people.map((person) => person.do(5, (client) => {
    clearInterval(client.watch.timer);
    return client.room.disconnect();
  })));
}

/** Checks the sessions that follow the learning sessions. earlier is the number that each network had with other RTTs. */
async function converge(ctx, rtts, earlier) {
  const names = Object.keys(rtts);
  await all(names.map((name) => runSessions(ctx, name, earlier + LEARNING_SESSIONS + COUNTED_SESSIONS)));
  let near = 0;
  for (const name of names) {
    const excess = ctx.placed[name].slice(earlier).map((region) => rtts[name][REGIONS.indexOf(region)] - Math.min(...rtts[name]));
    near += excess.slice(LEARNING_SESSIONS).filter((ms) => ms <= TOLERANCE_MS).length;
    console.log(`     ${name}, ms above its best region: ${excess.join(" ")}`);
    const evidence = await operate(ctx, "place", "explain", name, "--address", ctx.deployment.network.sites[name].ipv4);
    await appendFile(path.join(ctx.out, "evidence.txt"), `${name}: ${rtts[name]}\n${evidence}\n`);
  }
  const result = `${near} of ${names.length * COUNTED_SESSIONS} sessions are within ${TOLERANCE_MS} ms of their best region`;
  console.log(`     ${result}`);
  assert(near >= REQUIRED_SHARE * names.length * COUNTED_SESSIONS, `only ${result}`);
}

async function adapt(ctx) {
  for (const [name, rtts] of Object.entries(AFTER)) {
    for (const [i, rtt] of rtts.entries()) await ctx.deployment.network.connect(REGIONS[i], name, { rtt });
  }
  await converge(ctx, AFTER, LEARNING_SESSIONS + COUNTED_SESSIONS);
}

export const learning = {
  name: "nearest",
  cases: [
    { name: "three nodes and six browsers start", seconds: 120, vital: true, run: start },
    { name: "overseas participants move to their region and keep decoding video", seconds: 120, run: move },
    { name: "each network gets its nearest region", seconds: 120, run: (ctx) => converge(ctx, BEFORE, 0) },
    { name: "placement adapts to new delays", seconds: 120, run: adapt },
  ],
};
