// Audio gaps when a media node is lost without a TCP reset. lib/timings.mjs has the limits.
import { setTimeout as sleep } from "node:timers/promises";
import { assert, until } from "../../lib/check.mjs";
import { all, Deployment } from "../../lib/deployment.mjs";
import { assertHybrid } from "../../lib/keyexchange.mjs";
import { others } from "../../lib/people.mjs";
import { standing } from "../../lib/standing.mjs";

// VICTIM's name sorts first, so it starts as the Raft leader. Its participants move to NEIGHBOUR, which is nearest.
const [ENTRY, VICTIM, NEIGHBOUR] = ["paris", "lyon", "marseille"];
const REGIONS = [ENTRY, VICTIM, NEIGHBOUR];
const pathOf = (a, b) => ({ rtt: a === VICTIM && b === NEIGHBOUR ? 1 : 8 });
// Starting a browser delays the nodes, which makes them more tolerant of silence for a while.
const SETTLE_MS = 10_000;
const PAUSE_MS = 300;

/** Runs in the page: replaces the microphone's beeps with a continuous signal. */
export function continuousMicrophone() {
  navigator.mediaDevices.getUserMedia = async () => {
    const audio = new AudioContext();
    const [tone, tremolo] = [440, 3].map((frequency) => new OscillatorNode(audio, { frequency }));
    const level = new GainNode(audio, { gain: 0.35 });
    tremolo.connect(new GainNode(audio, { gain: 0.25 })).connect(level.gain);
    for (const oscillator of [tone, tremolo]) oscillator.start();
    return tone.connect(level).connect(new MediaStreamAudioDestinationNode(audio, { channelCount: 1 })).stream;
  };
}

/** Runs in the page: records when the decoder has played new audio of each speaker. */
export function recordPlayout(client, speakers) {
  window.LivekitClient?.setLogLevel("warn"); // passing debug messages to the test would slow the resume down
  client.playout = Object.fromEntries(speakers.map((name) => [name, []]));
  const last = {};
  setInterval(() => {
    for (const name of speakers) {
      const timestamp = client.remote(name, "microphone").receiver?.getSynchronizationSources()[0]?.rtpTimestamp;
      if (timestamp === undefined || timestamp === last[name]) continue;
      last[name] = timestamp;
      client.playout[name].push(Date.now());
    }
  }, 20);
}

/** Waits for a second of a speaker's audio, and returns the longest gap since the given time. */
export async function longestGap(listener, speaker, since) {
  const from = Date.now();
  let times;
  await until(`${listener.name} hears ${speaker.name}`, 5, async () => {
    times = await listener.do(5, (c, name, since) => c.playout[name].filter((at) => at > since), speaker.name, since);
    return times.filter((at) => at > from).length >= 50 || listener.view.lines.slice(-5);
  });
  return Math.max(...times.map((at, i) => at - (times[i - 1] ?? since)));
}

/** Returns the longest gap in either direction between each of the victim's participants and the host. */
function gaps(ctx, since) {
  const { host } = ctx.people;
  return all(ctx.affected.map(async (p) => [p.name, Math.max(...await all([longestGap(p, host, since), longestGap(host, p, since)]))]));
}

async function meet(ctx, clients, paths = pathOf) {
  const deployment = (ctx.deployment = await Deployment.start(ctx, { regions: REGIONS, pathOf: paths }));
  const enter = async (name, client, region) => {
    const entry = client === "page" ? region : ENTRY;
    const person = await deployment.enter({ name, browser: "chromium", client, region, entry, prepare: continuousMicrophone, room: { publishDefaults: { dtx: false } } });
    await person.ask(10, "microphone", true);
    return person;
  };
  [, ...ctx.affected] = await all([enter("host", "1pc", ENTRY), ...clients.map((client) => enter(client, client, VICTIM))]);
  for (const p of Object.values(ctx.people)) await p.do(5, recordPlayout, others(ctx, p).map(({ name }) => name));
  await gaps(ctx, Date.now());
}

async function measure(ctx, what, fault) {
  await sleep(SETTLE_MS);
  standing.allow({ reconnects: ctx.affected.map(({ name }) => name) });
  const since = Date.now();
  await fault();
  for (const [name, gap] of await gaps(ctx, since)) ctx.report.measure(`${what}: audio gap, ${name}`, gap, "ms");
  for (const p of ctx.affected.filter(({ name }) => name !== "page")) {
    const [{ at }] = await p.seen({ type: "signal reconnecting" });
    ctx.report.measure(`${what}: detection and the SDK's random delay, ${p.name}`, at - since, "ms");
  }
  const left = await ctx.people.host.seen({ type: "left" });
  assert(left.length === 0, `sessions ended instead of resuming: ${JSON.stringify(left)}`);
  await assertHybrid(ctx, ctx.affected, ctx.deployment.nodes[ENTRY].admin);
}

async function unplug({ deployment: { network } }, region) {
  for (const other of Object.keys(network.sites).filter((name) => name !== region)) {
    await network.cut(region, other);
    await network.cut(other, region);
  }
}

const freeze = (ctx) => { ctx.deployment.child(VICTIM).kill("SIGSTOP"); }; // its result awaits the exit

/** The standing checks fail this case if a participant reconnects. */
async function pause(ctx) {
  freeze(ctx);
  await sleep(PAUSE_MS);
  ctx.deployment.child(VICTIM).kill("SIGCONT");
  await gaps(ctx, Date.now());
}

/** Loses the destination at the worst moment: the clients have its certificate, but no DTLS connection. */
async function loseDestination(ctx) {
  const { deployment } = ctx;
  await deployment.network.cut(NEIGHBOUR, "chromium");
  await measure(ctx, "destination lost", async () => {
    await deployment.crash(VICTIM);
    await all(ctx.affected.map((p) => p.view.page.waitForFunction((region) => {
      const { engine } = window.client.room;
      return engine.latestJoinResponse.serverInfo.region === region && engine.pcManager.publisher.getConnectionState() === "connecting";
    }, NEIGHBOUR, { polling: 10 })));
    await unplug(ctx, NEIGHBOUR);
  });
  for (const p of ctx.affected) {
    await p.reconnected(0);
    for (const [from, to] of [[p, ctx.people.host], [ctx.people.host, p]]) {
      await from.ask(5, "publishData", p.name, { reliable: true });
      await until(`${to.name} receives data from ${from.name}`, 2, async () => (await to.seen({ type: "data", from: from.name, text: p.name })).length === 1);
    }
  }
}

// The `bad` profile of bench/load/wan, on every path.
async function badNetwork(ctx) {
  for (const [i, a] of REGIONS.entries()) {
    for (const b of [...REGIONS.slice(i + 1), "chromium"]) await ctx.deployment.network.connect(a, b, { rtt: 100, jitter: 10, loss: 0.05, burst: 5 });
  }
  await sleep(30_000);
  await gaps(ctx, Date.now());
}

const CLIENTS = ["1pc", "2pc", "page"];
const act = (name, start, cases) => ({
  name: `failover-${name}`,
  benchmark: true,
  cases: [
    { name: "participants hear each other", seconds: 40, vital: true, run: start },
    ...Object.entries(cases).map(([name, run]) => ({ name, seconds: 40, run })),
  ],
});

export default [
  // One client at a time, because concurrent resumes compete for this machine's CPU.
  ...CLIENTS.flatMap((client) => [
    act(`unplugged-${client}`, (ctx) => meet(ctx, [client]), { "the node's host disappears": (ctx) => measure(ctx, "node unplugged", () => unplug(ctx, VICTIM)) }),
    act(`frozen-${client}`, (ctx) => meet(ctx, [client]), { "the node hangs": (ctx) => measure(ctx, "node frozen", () => freeze(ctx)) }),
  ]),
  act("twice", (ctx) => meet(ctx, ["1pc", "2pc"], (a, b) => (a === ENTRY && b === VICTIM ? { rtt: 100 } : pathOf(a, b))), {
    "the destination of their resume disappears": loseDestination,
  }),
  act("false-alarms", (ctx) => meet(ctx, CLIENTS), { "a short pause causes no reconnect": pause, "bursty loss causes no reconnect": badNetwork }),
];
