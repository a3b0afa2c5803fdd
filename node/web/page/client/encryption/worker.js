// @ts-check
// The entry module of the worker that encrypts a call. It connects the vault and the streams to the page, the clock and
// WebRTC's transforms. Its timers keep running in a background tab. An exception here ends the call.
import { classicalKem, libraryHybridKem, nativeHybridKem } from "./kem.js";
import { generatePrimitives } from "./primitives.js";
import { Receiver, Sender } from "./streams.js";
import { Vault } from "./vault.js";

/**
 * @typedef {{id: number, kind: "audio" | "video", sends: boolean}} StreamOptions
 * @typedef {Record<number, Record<number, string>>} Codecs the MIME types, by stream and payload type
 * @typedef {Record<number, import("./members.js").Named | null>} Owners on whose tile each video is shown, by stream
 * @typedef {{type: "start", meeting: string, libraries: string}} Start libraries is a URL's prefix, or ""
 * @typedef {import("./vault.js").Command | Start
 *   | {type: "codecs", codecs: Codecs} | {type: "owners", owners: Owners}} Input
 * @typedef {import("./vault.js").Report & {room: string}
 *   | {type: "ready" | "alive" | "keyframe"} | {type: "failed", reason: string}} Output
 */

/** In ms. */
const TICK_INTERVAL = 100, ALIVE_INTERVAL = 1000;
/** A received video frame says its own format, and reading the browser's metadata takes time. */
const NO_METADATA = { payloadType: 0, rtpTimestamp: 0 };

const scope = /** @type {any} */ (globalThis);
/** @param {Output} output */
const post = (output) => scope.postMessage(output);
/** @param {unknown} err */
const fail = (err) => post({ type: "failed", reason: String(err) });

/** @type {Vault} from when the worker is ready */
let vault;
/** @type {Codecs} */
let codecs = {};
/** @type {Owners} */
let owners = {};
/** @type {Map<number, Sender | Receiver>} */
const streams = new Map();
/** @type {(() => void)[]} */
const waiting = [];
let stepping = false, pending = false;
let elapsed = 0, lastMonotonic = performance.now(), lastWall = Date.now();

/** In ms. It also counts the time for which the computer sleeps, so that a key expires meanwhile. */
function now() {
  const monotonic = performance.now(), wall = Date.now(), slept = wall - lastWall - (monotonic - lastMonotonic);
  elapsed += monotonic - lastMonotonic + (slept > ALIVE_INTERVAL ? slept : 0);
  lastMonotonic = monotonic;
  lastWall = wall;
  return Math.floor(elapsed);
}

async function step() {
  pending = true;
  if (stepping) return;
  for (stepping = true; pending;) {
    pending = false;
    await vault.step();
    for (const resolve of waiting.splice(0)) resolve();
  }
  stepping = false;
}

/** @param {string} prefix */
async function libraryKem(prefix) {
  const modules = await Promise.all(["pq-ml-kem.js", "hashes-sha3.js"].map((name) => import(prefix + name)));
  return libraryHybridKem(Object.assign({}, ...modules));
}

/** @param {Start} start */
async function begin({ meeting, libraries }) {
  const hybrid = await nativeHybridKem().catch(() => (libraries ? libraryKem(libraries) : null)).catch(() => null);
  const keys = await generatePrimitives([...hybrid ? [hybrid] : [], await classicalKem()]);
  vault = new Vault({ meeting, keys, now, report: (report, room) => post({ ...report, room }) });
  setInterval(() => {
    step().catch(fail);
    if (vault.cipher.keyring.sending(now())) for (const { recovery } of streams.values()) recovery.tick(now());
  }, TICK_INTERVAL);
  setInterval(() => post({ type: "alive" }), ALIVE_INTERVAL);
  post({ type: "ready" });
}

/**
 * @param {any} transformer an RTCRtpScriptTransformer
 * @param {StreamOptions} options
 */
function streamOf(transformer, { sends }) {
  /** @type {import("./streams.js").Keys} */
  const keys = { cipher: vault.cipher, now, changed: () => new Promise((resolve) => { waiting.push(resolve); }) };
  const ignore = () => {}; // the track has ended, or is paused
  if (!sends) return new Receiver(keys, () => transformer.sendKeyFrameRequest().catch(ignore));
  return new Sender(keys, () => transformer.generateKeyFrame?.().catch(ignore) ?? post({ type: "keyframe" }));
}

/** @param {any} transformer an RTCRtpScriptTransformer */
async function transform(transformer) {
  const /** @type {StreamOptions} */ options = transformer.options, { id, kind } = options;
  const stream = streamOf(transformer, options), needsMetadata = options.sends || kind === "audio";
  const reader = transformer.readable.getReader(), writer = transformer.writable.getWriter();
  const closed = () => ({ done: true }); // with its peer connection
  streams.set(id, stream);
  for (;;) {
    const { done, value: frame } = await reader.read().catch(closed);
    if (done) return;
    const { payloadType, rtpTimestamp = frame.timestamp } = needsMetadata ? frame.getMetadata() : NO_METADATA;
    if (stream instanceof Receiver) stream.owner = owners[id] ?? undefined;
    const data = await stream[kind]({
      data: new Uint8Array(frame.data), mimeType: codecs[id]?.[payloadType] ?? "", keyframe: frame.type === "key",
      timestamp: rtpTimestamp,
    });
    if (!data) continue;
    frame.data = data.buffer;
    writer.write(frame).catch(closed);
  }
}

scope.onrtctransform = (/** @type {any} */ { transformer }) => transform(transformer).catch(fail);

scope.onmessage = (/** @type {MessageEvent<Input>} */ { data: input }) => {
  if (input.type === "start") {
    begin(input).catch(fail);
  } else if (input.type === "owners") {
    owners = input.owners;
  } else if (input.type === "codecs") {
    for (const id of streams.keys()) if (id in codecs && !(id in input.codecs)) streams.delete(id);
    codecs = input.codecs;
  } else {
    vault.handle(input);
    step().catch(fail);
  }
};
