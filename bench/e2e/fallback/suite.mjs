// Blocks the media ports of Paris, and checks that Chromium and Firefox decode video from Lyon instead: those that were
// in the meeting, those that join it, and those that a move sends to Paris.
import { execFileSync } from "node:child_process";
import { playOnce } from "../lib/act.mjs";
import { assert, until } from "../lib/check.mjs";
import { all, Deployment } from "../lib/deployment.mjs";

const CLIENTS = [["chromium", "1pc"], ["chromium", "2pc"], ["chromium", "page"], ["firefox", "1pc"], ["firefox", "page"]];
// The test client has a shorter timeout.
const SDK_DEFAULTS = { peerConnectionTimeout: 15_000 };
const MIN_FRAMES = 8;

/** Runs in the page before it joins. Counts the frames of its open peer connections, whichever client has created them. */
function countFrames() {
  const peers = new Set();
  const { setRemoteDescription } = RTCPeerConnection.prototype;
  RTCPeerConnection.prototype.setRemoteDescription = function (...args) {
    peers.add(this);
    window.firstDescriptionAt ??= Date.now();
    return setRemoteDescription.apply(this, args);
  };
  window.framesFrom = async (addresses) => {
    const open = [...peers].filter((pc) => pc.connectionState === "connected");
    const stats = (await Promise.all(open.map((pc) => pc.getStats()))).flatMap((report) => [...report.values()]);
    const there = stats.some((s) => s.type === "remote-candidate" && addresses.includes(s.address));
    return there ? stats.reduce((sum, s) => sum + (s.framesDecoded ?? 0), 0) : 0;
  };
}

async function decodes(ctx, person, region, seconds) {
  const { ipv4, ipv6 } = ctx.deployment.network.sites[region];
  const frames = () => person.do(10, (_client, addresses) => window.framesFrom(addresses), [ipv4, ipv6]);
  let lowest = Infinity;
  await until(`${person.name} decodes video from ${region}`, seconds, async () => {
    const now = await frames();
    if (now > 0) lowest = Math.min(lowest, now);
    return now >= lowest + MIN_FRAMES || { now };
  });
}

function inSite(ctx, region, ...command) {
  const [program, ...args] = ctx.deployment.network.sites[region].command(...command);
  execFileSync(program, args);
}

const secondsSince = (time) => `${((Date.now() - time) / 1000).toFixed(1)} s`;

async function start(ctx) {
  ctx.deployment = await Deployment.start(ctx, { regions: ["lyon", "paris"], pathOf: () => ({ rtt: 10 }) });
  // Starting Firefox saturates two cores for many seconds, so it must not overlap the joins that are timed.
  ctx.firefoxes = {};
  for (const [browser, client] of CLIENTS) {
    const name = `${browser}-${client}`;
    if (browser === "firefox") ctx.firefoxes[name] = await ctx.deployment.launch(browser, name);
  }
  const enter = (name, client, region) => ctx.deployment.enter({ name, browser: "chromium", client, region, prepare: countFrames });
  const speaker = await enter("speaker", "1pc", "lyon");
  await speaker.ask(10, "camera", true);
  ctx.running = await all(["1pc", "page"].map((client) => enter(`running-${client}`, client, "paris")));
  await all(ctx.running.map((person) => decodes(ctx, person, "paris", 15)));
}

async function block(ctx) {
  await ctx.deployment.network.sites.paris.closeMediaPorts();
  const blockedAt = Date.now();
  const recover = async (person) => {
    await decodes(ctx, person, "lyon", 60);
    ctx.report.figure(`${person.name}, from the block to video`, secondsSince(blockedAt));
  };
  const join = async ([browser, client]) => {
    const name = `${browser}-${client}`;
    const person = await ctx.deployment.enter({
      name, browser, client, region: "paris", entry: "lyon", fallsBack: true, connect: SDK_DEFAULTS, prepare: countFrames,
      instance: ctx.firefoxes[name],
    });
    ctx.report.figure(`${name}, time to connect`, secondsSince(await person.do(5, () => window.firstDescriptionAt)));
    await decodes(ctx, person, "lyon", 15);
    if (client !== "page") assert((await person.received())["speaker/camera"]?.elWidth > 0, `${name}'s application has not received the track`);
  };
  await all([...ctx.running.map(recover), ...CLIENTS.map(join)]);
}

// The speaker has not failed in Paris yet, and two client networks are too few to mark the node.
async function move(ctx) {
  const { speaker } = ctx.people;
  const mark = await speaker.mark();
  inSite(ctx, "lyon", ctx.binary, "room", "move", ctx.room, "lyon");
  ctx.report.figure("speaker, from the move to reconnected", `${await speaker.reconnected(mark)} ms`);
  await all(Object.values(ctx.people).filter((p) => p !== speaker).map((person) => decodes(ctx, person, "lyon", 15)));
}

const act = {
  name: "fallback",
  allow: { reconnects: ["speaker", "running-1pc", "running-page", ...CLIENTS.map((c) => c.join("-"))] },
  cases: [
    { name: "a meeting starts in two regions", seconds: 60, vital: true, run: start },
    { name: "clients that cannot reach Paris get their video from Lyon", seconds: 90, vital: true, run: block },
    { name: "a client that is moved to Paris returns", seconds: 60, run: move },
  ],
};

/** @type {import("../lib/suite.mjs").Suite} */
export default { run: (ctx) => playOnce(ctx, act) };
