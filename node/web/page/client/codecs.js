// @ts-check
// Chooses the video codec: an efficient one that the room allows, and a backup for participants who cannot decode it
// and for a computer that encodes it too slowly. bench/e2e/quality measures the choice.
// The backup starts when a subscriber or a recorder needs it, or after 8 s of overload, and stays until the user leaves.
// Layers use simulcast, because the upper layers of SVC would be encoded and sent even while nobody watches them.
import { Source } from "./messages.js";
import { platform } from "../browser/platform.js";

/**
 * The codecs that need fewer bits than VP8, the preferred one first. Each has the share of VP8's bitrate that gives a
 * camera about the same quality, up to SMALL_LINES and above. AV1 comes second, because WebKit cannot receive it.
 * @type {Record<string, {small: number, large: number}>}
 */
const EFFICIENT = { vp9: { small: 0.75, large: 0.55 }, av1: { small: 0.63, large: 0.6 } };
const SMALL_LINES = 360;
/** The first version that encodes them in simulcast, and lets a page choose its RTP header extensions. */
const FIRST_CHROMIUM = 117;
/**
 * An encoder is overloaded if, in OVERLOAD_SAMPLES samples in a row, it is busy for over BUSY_LIMIT of the time and
 * still makes fewer than MIN_FPS frames per second.
 */
const BUSY_LIMIT = 0.85, MIN_FPS = 20, OVERLOAD_SAMPLES = 4;

/** @param {string} mimeType */
const nameOf = (mimeType) => mimeType.toLowerCase().replace("video/", "");

/** @param {RTCRtpCodec} codec */
const formatOf = ({ mimeType, sdpFmtpLine }) => `${mimeType} ${sdpFmtpLine}`;

/** Chrome 124 to 131 refuse a preference list with a format that they can only send. */
function usableFormats() {
  try {
    const sendable = new Set(RTCRtpSender.getCapabilities("video")?.codecs.map(formatOf));
    return RTCRtpReceiver.getCapabilities("video")?.codecs.filter((codec) => sendable.has(formatOf(codec))) ?? [];
  } catch {
    return [];
  }
}

/**
 * Returns the codec to send, followed by its backup codec if it has one.
 * @param {number} source
 * @param {string[]} enabled the MIME types that the room allows, in the node's order, which starts with VP8
 * @returns {string[]} names such as "vp8"
 */
export function candidates(source, enabled) {
  const usable = usableFormats().map(({ mimeType }) => nameOf(mimeType));
  const allowed = enabled.map(nameOf).filter((name) => usable.includes(name)), [cheapest = "vp8"] = allowed;
  // On a slow line, scrolled text is less readable in AV1 and VP9.
  if (source !== Source.CAMERA) return [cheapest];
  // A phone would pay for the saved bits with its battery.
  if (platform.chromium < FIRST_CHROMIUM || platform.mobile) return [cheapest];
  return [...new Set([Object.keys(EFFICIENT).find((name) => allowed.includes(name)) ?? cheapest, cheapest])];
}

/**
 * Returns the share of VP8's bitrate that a layer gets.
 * @param {number} source
 * @param {string} name
 * @param {number} lines the layer's shorter side, in pixels
 */
export const bitrateShare = (source, name, lines) =>
  source === Source.CAMERA && EFFICIENT[name] ? EFFICIENT[name][lines > SMALL_LINES ? "large" : "small"] : 1;

/**
 * @param {RTCRtpTransceiver} transceiver
 * @param {string} name
 */
export function prefer(transceiver, name) {
  const rank = (/** @type {RTCRtpCodec} */ { mimeType }) => Number(nameOf(mimeType) === name);
  try {
    transceiver.setCodecPreferences(usableFormats().sort((a, b) => rank(b) - rank(a)));
    if (name === "av1") offerDependencyDescriptor(transceiver);
  } catch (err) { // the node's answer still names the announced codec first
    console.info("no codec was preferred", err);
  }
}

/**
 * @typedef {{uri: string, direction: string}} Extension
 * @typedef {object} ExtensionControl from the W3C's WebRTC Extensions
 * @property {() => Extension[]} [getHeaderExtensionsToNegotiate]
 * @property {(extensions: Extension[]) => void} [setHeaderExtensionsToNegotiate]
 */

/**
 * Chromium needs this extension to decode AV1, but not every version offers it. livekit-client adds it too.
 * @param {RTCRtpTransceiver & ExtensionControl} transceiver
 */
function offerDependencyDescriptor(transceiver) {
  const extensions = transceiver.getHeaderExtensionsToNegotiate?.() ?? [];
  transceiver.setHeaderExtensionsToNegotiate?.(extensions.map(({ uri, direction }) =>
    ({ uri, direction: uri.includes("dependency-descriptor") ? "sendrecv" : direction })));
}

/** @typedef {RTCOutboundRtpStreamStats & {powerEfficientEncoder?: boolean}} LayerStats */

/** Detects an encoder that cannot keep up. The browser notices that too, but only after about half a minute. */
export class EncoderLoad {
  /** @type {LayerStats[]} */
  #previous = [];
  #busySamples = 0;

  get overloaded() { return this.#busySamples >= OVERLOAD_SAMPLES; }

  /** @param {LayerStats[]} layers of one sender */
  sample(layers) {
    const busy = layers.some((layer) => isBusy(layer, this.#previous.find(({ id }) => id === layer.id)));
    this.#busySamples = busy ? this.#busySamples + 1 : 0;
    this.#previous = layers;
  }
}

/**
 * @param {LayerStats} now
 * @param {LayerStats} [before]
 */
function isBusy(now, before) {
  if (now.qualityLimitationReason === "cpu") return true;
  if (!before || now.powerEfficientEncoder) return false; // hardware works on several frames at a time
  const encodingMs = 1000 * ((now.totalEncodeTime ?? 0) - (before.totalEncodeTime ?? 0));
  return encodingMs > BUSY_LIMIT * (now.timestamp - before.timestamp) && (now.framesPerSecond ?? 0) < MIN_FPS;
}
