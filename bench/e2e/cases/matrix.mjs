// The browser matrix: each codec from a noisy camera to subscribers with one and with two peer
// connections, through layer switches and a kill -9 of the publisher's node. It is judged by frames
// decoded and by stalls. Each cell is an act with its own nodes and browsers.
import { execFile } from "node:child_process";
import { mkdir, mkdtemp, readFile, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { launch, launchFirefox } from "../lib/browser.mjs";
import { assert, Skip, until } from "../lib/check.mjs";
import { Person } from "../lib/people.mjs";
import { Playback } from "../lib/playback.mjs";
import { Served } from "../lib/served.mjs";

// The limits hold on a machine four times slower than usual; the report has the measured times.
const STALL_LIMIT_MS = 10_000;
const FAILOVER_STALL_LIMIT_MS = 30_000;

const FPS = 20;
// Chromium encodes three spatial layers from 960x540, and two from 640x360. With three and this much
// noise, its VP9 encoder drops the upper layers of some frames.
const frameHeight = (codec) => (codec === "vp9" ? 540 : 360);
const NOISE = 12;

// All signalling enters through ENTRY, which stands in for a load balancer. VICTIM is killed; its name sorts
// first, so it also starts as the Raft leader.
const [ENTRY, VICTIM, BYSTANDER] = ["paris", "lyon", "marseille"];

/** Launches Chromium with a camera of the given height that shows a noisy test pattern. */
async function chromiumWithNoisyCamera(ctx, height) {
  const directory = await mkdtemp(path.join(os.tmpdir(), "maille-camera-"));
  ctx.undo.push(() => rm(directory, { recursive: true, force: true }));
  const file = path.join(directory, "camera.y4m");
  const source = `testsrc2=s=${(height * 16) / 9}x${height}:r=${FPS},noise=alls=${NOISE}:allf=t`;
  await promisify(execFile)("ffmpeg", ["-f", "lavfi", "-i", source, "-t", "2", "-pix_fmt", "yuv420p", file]).catch((err) => {
    throw err.code === "ENOENT" ? new Skip("needs ffmpeg") : err;
  });
  return launch({ more: [`--use-file-for-fake-video-capture=${file}`] });
}

/** Returns an address of this machine for nodes that serve Firefox, which sends no media to a loopback address. */
function interfaceAddress() {
  const found = Object.values(os.networkInterfaces()).flat().find((a) => a.family === "IPv4" && !a.internal);
  if (!found) throw new Skip("Firefox needs a network interface besides loopback");
  return found.address;
}

/** Runs in the page. Firefox lists H.264 among its capabilities even where it offers none. */
async function offersCodec(_client, codec, direction) {
  const pc = new RTCPeerConnection();
  pc.addTransceiver("video", { direction });
  const { sdp } = await pc.createOffer();
  pc.close();
  return sdp.includes(` ${codec.toUpperCase()}/90000`);
}

/** Starts the nodes and browsers of a cell, and joins the publisher and two subscribers. */
async function meet(ctx, { codec, oneNode, publisherPCs, firefox = [] }) {
  const out = path.join(ctx.out, ctx.room);
  await mkdir(out);
  const served = new Served(ctx.binary, out, firefox.length > 0 ? interfaceAddress() : "127.0.0.1", [ENTRY, VICTIM, BYSTANDER]);
  ctx.undo.push(async () => {
    await Promise.all(served.children.filter((c) => c.exitCode === null).map((c) => served.crash(c.region)));
    await served.stop();
  });
  const closing = (browser) => {
    ctx.undo.push(() => browser.close());
    return browser;
  };
  const height = frameHeight(codec);
  const started = await Promise.allSettled([
    chromiumWithNoisyCamera(ctx, height).then(closing),
    firefox.length > 0 && launchFirefox().then(closing),
    served.start(20),
  ]);
  for (const s of started) if (s.status === "rejected") throw s.reason;

  const enter = async (name, region, pcs, room) => {
    const browser = started[firefox.includes(name) ? 1 : 0].value;
    const who = { name, browser, region, url: `${served.nodes[ENTRY].ws}?region=${region}`, v0: pcs === 2 };
    const person = await Person.enter({ ...ctx, out, key: served.key }, ctx.room, who, { publish: false, room });
    ctx.people[name] = person;
    assert(person.joined.server.region === region, `${name} was placed in ${person.joined.server.region}, not in ${region}`);
    assert(person.joined.peers === pcs, `${name} has ${person.joined.peers} peer connections`);
    const direction = name === "publisher" ? "sendonly" : "recvonly";
    if (!(await person.do(5, offersCodec, codec, direction))) throw new Skip(`the browser of ${name} has no ${codec}`);
    return person;
  };
  const joined = await Promise.allSettled([
    enter("publisher", VICTIM, publisherPCs, {
      videoCaptureDefaults: { resolution: { width: (height * 16) / 9, height, frameRate: FPS } },
      publishDefaults: {
        videoCodec: codec,
        // Layers keep their size on a busy machine.
        degradationPreference: "maintain-resolution",
        // A single peer connection may lack the dependency descriptor, without which AV1 has no layers.
        backupCodec: codec === "av1",
        backupCodecPolicy: 1,
      },
    }),
    // With several nodes, each kind of subscriber is on the victim in some cells and watches from afar in others.
    ...[1, 2].map((pcs) => enter(`${pcs}pc`, oneNode || pcs === publisherPCs ? VICTIM : BYSTANDER, pcs)),
  ]);
  for (const j of joined) if (j.status === "rejected") throw j.reason;
  const [publisher, ...subscribers] = joined.map((j) => j.value);
  const observe = (source) => Promise.all(subscribers.map((s) => Playback.observe(s, publisher.name, source)));
  return { served, publisher, observe, height };
}

/** Runs a step for all playbacks concurrently, checks their stalls meanwhile, and reports the figures. */
async function phase(ctx, name, playbacks, stallLimit, step) {
  const since = Date.now();
  const figures = await Promise.all(
    playbacks.map(async (playback) => {
      const result = await step(playback);
      const stall = await playback.longestStall(since);
      assert(stall <= stallLimit, `${name}: ${playback.name} stalled for ${stall} ms`);
      return `${playback.subscriber.name} ${result}, longest stall ${stall} ms`;
    }),
  );
  ctx.report.figure(`${ctx.room}: ${name}`, figures.join("; "));
}

/** Switches to a layer, and says how long that took. */
async function switchTo(playback, quality, wanted) {
  const since = Date.now();
  await playback.request(quality);
  const { height } = await playback.advances("decoded", 1, wanted);
  const took = Date.now() - since;
  await playback.advances("decoded", FPS / 2, wanted);
  return `${height}p after ${took} ms`;
}

/** Kills the victim, and checks that playback continues in the wanted size. */
async function failover(ctx, served, playbacks, wanted) {
  await served.crash(VICTIM);
  const killed = Date.now();
  await phase(ctx, "node killed", playbacks, FAILOVER_STALL_LIMIT_MS, async (playback) => {
    await until(`${playback.subscriber.name} is connected`, 10, () => playback.subscriber.do(5, (c) => c.room.state === "connected"));
    // More frames than a jitter buffer can have left over.
    const back = await playback.advances("decoded", FPS / 2, (height) => wanted(playback, height));
    const took = Date.now() - killed;
    await playback.advances("received", FPS);
    return `${back.height}p within ${took} ms, ${await playback.decodesMost(back)}`;
  });
}

/** Video also returns when a node gives up on a stream and has its publisher reconnect, which is the last resort. */
async function assertStreamsIdentified(served) {
  for (const region of [ENTRY, BYSTANDER]) {
    const log = await readFile(path.join(served.out, `maille-${region}.log`), "utf8");
    assert(!log.includes("belongs to no known track"), `${region} could not identify a stream; see its log in ${served.out}`);
  }
}

async function cell(ctx, options) {
  const { served, publisher, observe } = await meet(ctx, options);
  const playbacks = await observe("camera");
  await publisher.do(15, (c) => c.room.localParticipant.enableCameraAndMicrophone());
  const full = await publisher.do(5, (c) => c.room.localParticipant.getTrackPublication("camera").track.mediaStreamTrack.getSettings().height);

  const layered = new Set();
  await phase(ctx, "noisy camera", playbacks, STALL_LIMIT_MS, async (playback) => {
    const { codec } = await playback.advances("received", 3 * FPS);
    const av1WithoutDescriptor = options.codec === "av1" && !playback.subscriber.v0;
    const expected = [`video/${options.codec.toUpperCase()}`, ...(av1WithoutDescriptor ? ["video/VP8"] : [])];
    assert(expected.includes(codec), `${playback.name} is ${codec}, not ${expected.join(" or ")}`);
    if (!av1WithoutDescriptor || codec === "video/VP8") layered.add(playback);
    return `${codec}, ${await playback.decodesMost()}`;
  });

  await phase(ctx, "layer switches", [...layered], STALL_LIMIT_MS, async (playback) => {
    const before = await playback.advances("decoded", 1, (height) => height === full);
    const down = await switchTo(playback, "LOW", (height) => height <= full / 2);
    const up = await switchTo(playback, "HIGH", (height) => height === full);
    return `${down}, ${up}, ${await playback.decodesMost(before)}`;
  });

  // Firefox reconnects instead of resuming, and may then capture in a larger size.
  await failover(ctx, served, playbacks, (playback, height) => !layered.has(playback) || height >= full);
  await assertStreamsIdentified(served);
}

/** Streams that are silent during the failover start again later, without naming themselves. */
async function silentStreams(ctx) {
  const { served, publisher, observe, height: full } = await meet(ctx, { codec: "vp8", oneNode: true, publisherPCs: 1 });
  const [cameras, screens] = [await observe("camera"), await observe("screen_share")];
  await publisher.ask(15, "camera", true);
  await publisher.ask(15, "paint", [220, 30, 30], 1280, 720, { source: "screen_share", fps: FPS });
  await Promise.all([
    ...cameras.map((playback) => playback.advances("decoded", FPS, (height) => height === full)),
    ...screens.map((playback) => playback.advances("decoded", FPS, (height) => height === 720)),
  ]);
  await publisher.ask(15, "camera", false);
  await Promise.all(screens.map((playback) => playback.request("LOW")));
  await until("dynacast pauses the upper layer of the screen share", 15, async () => {
    const sent = await publisher.ask(5, "sent");
    return sent.some((s) => s.source === "screen_share" && s.active === false) || sent;
  });

  await failover(ctx, served, screens, (_playback, height) => height < 720);
  for (const { subscriber } of cameras) {
    await until(`${subscriber.name} knows that the camera is muted`, 5, async () => (await subscriber.received())["publisher/camera"]?.muted);
  }
  await publisher.ask(15, "camera", true);
  await Promise.all([
    ...cameras.map((playback) => playback.advances("decoded", FPS, (height) => height === full)),
    ...screens.map((playback) => switchTo(playback, "HIGH", (height) => height === 720)),
  ]);
  await assertStreamsIdentified(served);
}

// Each codec is published through one and through two peer connections, and loses its node once
// with the whole meeting on it and once with a subscriber elsewhere.
// Firefox takes the roles that it can: livekit-client publishes neither VP9 nor AV1 from it, and it has no H.264
// until it has downloaded one.
const cells = [
  { codec: "vp8", publisherPCs: 2, oneNode: true },
  { codec: "vp8", publisherPCs: 1, oneNode: false, firefox: ["publisher", "1pc"] },
  { codec: "h264", publisherPCs: 1, oneNode: true },
  { codec: "h264", publisherPCs: 2, oneNode: false },
  { codec: "vp9", publisherPCs: 1, oneNode: true },
  { codec: "vp9", publisherPCs: 2, oneNode: false, firefox: ["1pc"] },
  { codec: "av1", publisherPCs: 2, oneNode: true },
  { codec: "av1", publisherPCs: 1, oneNode: false, firefox: ["2pc"] },
];

export default [
  ...cells.map((options) => ({
    name: `matrix-${options.codec}-${options.publisherPCs}pc-${options.oneNode ? "one-node" : "two-nodes"}`,
    cases: [{ name: "noisy camera, layer switches, node killed", seconds: 60, run: (ctx) => cell(ctx, options) }],
  })),
  { name: "matrix-silent-streams", cases: [{ name: "a muted camera and a paused screen share layer survive their node", seconds: 60, run: silentStreams }] },
];
