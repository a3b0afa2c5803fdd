// @ts-check
// Decides how each source is encoded. Bitrates are in bit/s.
import { LayerMode, Source, TrackType } from "./messages.js";
import { bitrateShare } from "./codecs.js";
import { platform } from "../browser/platform.js";

/** @typedef {{lines: number, bitrate: number, fps: number}} Layer lines is the shorter side, in pixels */

export const VOICE_BITRATE = 32_000, MUSIC_BITRATE = 96_000;
/** The first version that encodes several layers of a screen (Mozilla bug 1692873). */
const FIREFOX_SCREEN_SIMULCAST = 134;
const RIDS = ["q", "h", "f"];
const NAMES = { [Source.CAMERA]: "camera", [Source.MICROPHONE]: "microphone", [Source.SCREEN_SHARE]: "screen", [Source.SCREEN_SHARE_AUDIO]: "screen_audio" };

/** @type {Layer[]} the sizes and bitrates that LiveKit's clients use for VP8 */
const CAMERA_LAYERS = [
  { lines: 180, bitrate: 160_000, fps: 20 },
  { lines: 360, bitrate: 450_000, fps: 20 },
  { lines: 540, bitrate: 800_000, fps: 25 },
  { lines: 720, bitrate: 1_700_000, fps: 30 },
];

/**
 * @param {number} lines
 * @returns {Layer[]} the smallest first
 */
function cameraLayers(lines) {
  const lower = CAMERA_LAYERS.slice(0, 2).filter((layer) => layer.lines < lines);
  return [...lower, { ...CAMERA_LAYERS.find((layer) => layer.lines >= lines) ?? CAMERA_LAYERS[3], lines }];
}

/**
 * The lower layers fit lines of 400 and 800 kbit/s. They give up frames rather than resolution: just after a scroll,
 * the encoder is at its lowest quality, at which body text in Arial needs 540 lines. A scrolled frame of the middle
 * layer then has about 47 kB, and the encoder skips frames until its bitrate has paid for it, which takes 0.7 s.
 * @param {number} lines
 * @returns {Layer[]} the smallest first
 */
function screenLayers(lines) {
  const full = { lines, bitrate: 2_500_000, fps: 15 };
  if (platform.firefox && platform.firefox < FIREFOX_SCREEN_SIMULCAST) return [full];
  // Firefox always adds a temporal layer, and so needs more bits for the same text.
  const [low, middle] = platform.firefox ? [480, 540] : [540, 600];
  const scale = Math.min(lines / 720, 1);
  return [
    { lines: low * scale, bitrate: 300_000, fps: 5 }, { lines: middle * scale, bitrate: 540_000, fps: 5 }, full,
  ];
}

/**
 * Returns the AddTrack request for the node, and the encodings for the browser.
 * @param {number} source
 * @param {string} cid the track's ID
 * @param {{width: number, height: number}} size
 * @param {string[]} [codecs] from candidates in codecs.js
 * @returns {{request: object, encodings: RTCRtpEncodingParameters[]}}
 */
export function describe(source, cid, { width, height }, codecs = ["vp8"]) {
  const screen = source === Source.SCREEN_SHARE || source === Source.SCREEN_SHARE_AUDIO;
  const request = { cid, name: NAMES[source], source, stream: screen ? "screen" : "camera" };
  if (source === Source.MICROPHONE || source === Source.SCREEN_SHARE_AUDIO) {
    return {
      request: { ...request, type: TrackType.AUDIO, stereo: screen, disableDtx: screen },
      encodings: [{ maxBitrate: screen ? MUSIC_BITRATE : VOICE_BITRATE, priority: "high" }],
    };
  }
  const lines = Math.min(width, height), longest = Math.max(width, height);
  // libwebrtc encodes fewer layers of a small video.
  const lowerLimit = longest >= 960 ? 2 : longest >= 480 ? 1 : 0;
  const [codec] = codecs, scalable = codec === "vp9" || codec === "av1";
  const layers = (screen ? screenLayers : cameraLayers)(lines)
    .filter((layer, i) => i < lowerLimit || layer.lines === lines)
    .map((layer) => ({ ...layer, bitrate: Math.round(layer.bitrate * bitrateShare(source, codec, layer.lines)) }));
  const rid = (/** @type {number} */ i) => (layers.length > 1 ? RIDS[i] : undefined);
  return {
    request: {
      ...request, type: TrackType.VIDEO, width, height,
      simulcastCodecs: codecs.map((codec, i) =>
        ({ codec, cid: i === 0 ? cid : "", videoLayerMode: LayerMode.ONE_SPATIAL_LAYER_PER_STREAM })),
      layers: layers.map((layer, i) => ({
        quality: i, spatialLayer: i, rid: rid(i), bitrate: layer.bitrate,
        width: Math.round(width * layer.lines / lines), height: Math.round(height * layer.lines / lines),
      })),
    },
    encodings: layers.map((layer, i) => ({
      rid: rid(i), scaleResolutionDownBy: lines / layer.lines, maxBitrate: layer.bitrate, maxFramerate: layer.fps,
      ...scalable && { scalabilityMode: "L1T3" }, // without a mode, Chromium would send SVC
      ...screen && { scalabilityMode: "L1T1" }, // with temporal layers, the encoder skips seconds of a scrolled page
    })),
  };
}

/**
 * Switches off the encodings that nobody watches.
 * @param {RTCRtpEncodingParameters[]} encodings from describe
 * @param {{quality: number, enabled: boolean}[]} qualities
 * @returns {RTCRtpEncodingParameters[]}
 */
export function demanded(encodings, qualities) {
  return encodings.map(({ maxBitrate, maxFramerate }, i) => {
    const active = qualities.find(({ quality }) => quality === i)?.enabled ?? true;
    // Some versions of Firefox keep sending an inactive encoding.
    return active || !platform.firefox ? { active, maxBitrate, maxFramerate } : { active, maxBitrate: 30_000, maxFramerate: 2 };
  });
}
