// The browser matrix: each codec from a noisy camera to Chromium and Firefox, with livekit-client and the built-in page,
// through layer switches and a kill -9 of the publisher's node. It is judged by frames decoded and by stalls. Each cell
// is an act with its own network, nodes and browsers.
import { execFile } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import os from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { assert, Skip, until } from "../../lib/check.mjs";
import { all, Deployment } from "../../lib/deployment.mjs";
import { Playback } from "../../lib/playback.mjs";
import { standing } from "../../lib/standing.mjs";

// About twice the longest stalls on an idle machine; the report has the measured times.
const STALL_LIMIT_MS = 2500;
const FAILOVER_STALL_LIMIT_MS = 7000;

const FPS = 20;
// Chromium encodes three spatial layers from 960x540, and two from 640x360. With three and this much
// noise, its VP9 encoder drops the upper layers of some frames.
const frameHeight = (codec) => (codec === "vp9" ? 540 : 360);
const NOISE = 12;

// All signalling enters through ENTRY, which stands in for a load balancer. VICTIM is killed; its name sorts
// first, so it also starts as the Raft leader.
const [ENTRY, VICTIM, BYSTANDER] = ["paris", "lyon", "marseille"];
const REGIONS = [ENTRY, VICTIM, BYSTANDER];
const pathOf = (_region, other) => (REGIONS.includes(other) ? { rtt: 10, jitter: 1 } : { rtt: 40, jitter: 5 });

/** Returns Chromium's flag for a camera of the given height that shows a noisy test pattern. */
async function noisyCamera(ctx, height) {
  const directory = await mkdtemp(path.join(os.tmpdir(), "maille-camera-"));
  ctx.undo.push(() => rm(directory, { recursive: true, force: true }));
  const file = path.join(directory, "camera.y4m");
  const source = `testsrc2=s=${(height * 16) / 9}x${height}:r=${FPS},noise=alls=${NOISE}:allf=t`;
  await promisify(execFile)("ffmpeg", ["-f", "lavfi", "-i", source, "-t", "2", "-pix_fmt", "yuv420p", file]).catch((err) => {
    throw err.code === "ENOENT" ? new Skip("needs ffmpeg") : err;
  });
  return `--use-file-for-fake-video-capture=${file}`;
}

/** Starts the nodes and browsers of a cell, and joins the publisher and the subscribers. */
async function meet(ctx, { codec, oneNode, from, to }) {
  const height = frameHeight(codec);
  // The page sends AV1 only if the room does not allow VP9.
  const room = codec === "av1" ? { enabled_codecs: ["video/VP8", "video/AV1", "audio/opus", "audio/red"] } : {};
  const chromiumFlags = [await noisyCamera(ctx, height)], settings = () => ({ room });
  const deployment = await Deployment.start(ctx, { regions: REGIONS, pathOf, chromiumFlags, settings });
  const enter = (name, kind, region, room) => {
    const [browser, client] = kind.split("-");
    return deployment.enter({ name, browser, client, region, entry: ENTRY, room });
  };
  const [publisher, ...subscribers] = await all([
    enter("publisher", from, VICTIM, {
      videoCaptureDefaults: { resolution: { width: (height * 16) / 9, height, frameRate: FPS } },
      // Layers keep their size on a busy machine.
      publishDefaults: { videoCodec: codec, degradationPreference: "maintain-resolution", backupCodec: false },
    }),
    ...to.map((kind, i) => enter(kind, kind, oneNode || i === 0 ? VICTIM : BYSTANDER)),
  ]);
  const observe = (source) => Promise.all(subscribers.map((s) => Playback.observe(s, publisher.name, source)));
  return { deployment, publisher, observe, height };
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
async function failover(ctx, deployment, playbacks, wanted) {
  const revoke = standing.allow({ reconnects: Object.values(ctx.people).filter((p) => p.region === VICTIM).map((p) => p.name) });
  await deployment.crash(VICTIM);
  const killed = Date.now();
  await phase(ctx, "node killed", playbacks, FAILOVER_STALL_LIMIT_MS, async (playback) => {
    await until(`${playback.subscriber.name} is connected`, 10, () => playback.subscriber.ask(5, "connected"));
    // More frames than a jitter buffer can have left over.
    const back = await playback.advances("decoded", FPS / 2, wanted);
    const took = Date.now() - killed;
    return `${back.height}p within ${took} ms, ${await playback.decodesMost(back)}`;
  });
  await revoke();
}

/** Video also returns when a node gives up on a stream and has its publisher reconnect, which is the last resort. */
async function assertStreamsIdentified(deployment) {
  for (const region of [ENTRY, BYSTANDER]) {
    const log = await readFile(path.join(deployment.out, `maille-${region}.log`), "utf8");
    assert(!log.includes("belongs to no known track"), `${region} could not identify a stream; see its log in ${deployment.out}`);
  }
}

async function cell(ctx, options) {
  const { deployment, publisher, observe } = await meet(ctx, options);
  const playbacks = await observe("camera");
  await Promise.all(["camera", "microphone"].map((device) => publisher.ask(15, device, true)));

  await phase(ctx, "noisy camera", playbacks, STALL_LIMIT_MS, async (playback) => {
    // The first keyframe has about 100 packets, and browsers skip the frames that have queued behind it at the publisher.
    const playing = await playback.advances("decoded", FPS);
    const { codec } = playing;
    assert(codec === `video/${options.codec.toUpperCase()}`, `${playback.name} is ${codec}, not ${options.codec}`);
    return `${codec}, ${await playback.decodesMost(playing)}`;
  });

  const full = await publisher.ask(5, "cameraHeight");
  await phase(ctx, "layer switches", playbacks, STALL_LIMIT_MS, async (playback) => {
    await playback.request("HIGH");
    const before = await playback.advances("decoded", 1, (height) => height === full);
    const down = await switchTo(playback, "LOW", (height) => height <= full / 2);
    const up = await switchTo(playback, "HIGH", (height) => height === full);
    return `${down}, ${up}, ${await playback.decodesMost(before)}`;
  });

  // Firefox reconnects instead of resuming, and may then capture in a larger size.
  await failover(ctx, deployment, playbacks, (height) => height >= full);
  await assertStreamsIdentified(deployment);
}

/** Streams that are silent during the failover start again later, without naming themselves. */
async function silentStreams(ctx) {
  const { deployment, publisher, observe, height: full } = await meet(ctx, { codec: "vp8", oneNode: true, from: "chromium-1pc", to: ["chromium-1pc", "chromium-2pc"] });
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

  // The subscribers finish their resume first, and then do not repeat their requests for the low layer.
  await publisher.do(5, (client) => void (client.room.options.reconnectPolicy.nextRetryDelayInMs = () => 1500));
  await failover(ctx, deployment, screens, (height) => height < 720);
  for (const { subscriber } of cameras) {
    await until(`${subscriber.name} knows that the camera is muted`, 5, async () => (await subscriber.received())["publisher/camera"]?.muted);
  }
  await publisher.ask(15, "camera", true);
  await Promise.all([
    ...cameras.map((playback) => playback.advances("decoded", FPS, (height) => height === full)),
    ...screens.map((playback) => switchTo(playback, "HIGH", (height) => height === 720)),
  ]);
  await assertStreamsIdentified(deployment);
}

// Each codec is published through one and through two peer connections, and loses its node once with the whole meeting on
// it and once with the second subscriber elsewhere. Each browser and client takes every role that it can: livekit-client
// publishes neither VP9 nor AV1 from Firefox, Firefox has no H.264 until it has downloaded one, and the page
// chooses its own codec.
const cells = [
  { codec: "vp8", from: "chromium-2pc", to: ["firefox-2pc", "chromium-1pc"], oneNode: true },
  { codec: "vp8", from: "firefox-1pc", to: ["firefox-1pc", "chromium-2pc"] },
  { codec: "vp8", from: "firefox-2pc", to: ["chromium-page", "chromium-1pc"], oneNode: true },
  { codec: "av1", from: "chromium-page", to: ["firefox-page", "firefox-2pc"] },
  { codec: "vp9", from: "chromium-page", to: ["firefox-1pc", "chromium-page"] },
  { codec: "vp8", from: "firefox-page", to: ["chromium-2pc", "chromium-page"] },
  { codec: "h264", from: "chromium-1pc", to: ["chromium-1pc", "chromium-2pc"], oneNode: true },
  { codec: "h264", from: "chromium-2pc", to: ["chromium-page", "chromium-1pc"] },
  { codec: "vp9", from: "chromium-1pc", to: ["chromium-1pc", "firefox-page"], oneNode: true },
  { codec: "vp9", from: "chromium-2pc", to: ["chromium-2pc", "firefox-1pc"] },
  { codec: "av1", from: "chromium-2pc", to: ["chromium-1pc", "chromium-2pc"], oneNode: true },
  { codec: "av1", from: "chromium-1pc", to: ["chromium-page", "firefox-2pc"] },
];

export default [
  ...cells.map((options) => ({
    name: `matrix-${options.codec}-${options.from}`,
    cases: [{ name: "noisy camera, layer switches, node killed", seconds: 60, run: (ctx) => cell(ctx, options) }],
  })),
  { name: "matrix-silent-streams", cases: [{ name: "a muted camera and a paused screen share layer survive their node", seconds: 60, run: silentStreams }] },
];
