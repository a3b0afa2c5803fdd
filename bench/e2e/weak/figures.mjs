// The table's figures, from a viewer's statistics and rendered frames.

/** @typedef {{at: number, received: number, rtpTimestamp: number, height: number}} Frame A rendered frame; times are in milliseconds. */

/**
 * @typedef {object} Sample
 * @property {number} at
 * @property {Record<string, any>[]} stats the result of getStats
 * @property {{timestamp: number, rtpTimestamp: number}} [played] the audio that was played last
 */

const STALL_MS = 200;
const RTP_TICKS_PER_MS = { audio: 48, video: 90 };

/**
 * @param {number[]} values
 * @returns {number} the upper median; NaN without values
 */
export const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1] ?? NaN;

/**
 * Seconds between from and to that lie in gaps of more than STALL_MS between frames, including a gap that has not ended.
 * @param {Frame[]} frames
 * @param {number} from
 * @param {number} to
 * @returns {number}
 */
export function stalled(frames, from, to) {
  const times = [from, ...frames.map((f) => f.at).filter((at) => at > from && at < to), to];
  return times.slice(1).map((at, i) => at - times[i]).filter((gap) => gap > STALL_MS).reduce((sum, gap) => sum + gap, 0) / 1000;
}

/**
 * How much a counter grew from the first sample to the last, summed over RTP streams.
 * @param {Sample[]} samples
 * @param {string} counter
 * @param {string} [kind] by default, audio and video
 * @returns {number}
 */
export function growth(samples, counter, kind) {
  const total = ({ stats }) => stats.filter((s) => s.kind && s.kind === (kind ?? s.kind)).reduce((sum, s) => sum + (s[counter] ?? 0), 0);
  return total(samples.at(-1)) - total(samples[0]);
}

/**
 * The median latency that repairs, queues and the jitter buffer add to audio, in milliseconds: the jitter buffer delay on
 * the clean path, plus how much later audio is played now, going by its RTP timestamps.
 * @param {Sample[]} clean
 * @param {Sample[]} samples
 * @returns {number}
 */
export function audioLatency(clean, samples) {
  const origin = clean.at(-1).played?.rtpTimestamp;
  const lag = (list) => median(list.flatMap((s) => s.played ?? []).map((p) => p.timestamp - ((p.rtpTimestamp - origin) | 0) / RTP_TICKS_PER_MS.audio));
  return (1000 * growth(clean, "jitterBufferDelay", "audio")) / growth(clean, "jitterBufferEmittedCount", "audio") + lag(samples) - lag(clean);
}

/**
 * The same for video: how much later frames are rendered than the fastest frame arrives. A camera's timestamps drift, so
 * that frame is taken from the phase or the clean second before it.
 * @param {Frame[]} frames
 * @param {number} from
 * @param {number} to
 * @returns {number}
 */
export function videoLatency(frames, from, to) {
  const near = frames.filter((f) => f.at > from - 1000 && f.at < to);
  const captured = (f) => ((f.rtpTimestamp - near[0].rtpTimestamp) | 0) / RTP_TICKS_PER_MS.video;
  return median(near.filter((f) => f.at > from).map((f) => f.at - captured(f))) - Math.min(...near.map((f) => f.received - captured(f)));
}

/**
 * Seconds after from until the first of a second's worth of consecutive frames of the full height; null for never.
 * @param {Frame[]} frames
 * @param {number} from
 * @param {{height: number, frameRate: number}} camera
 * @returns {number | null}
 */
export function recovered(frames, from, camera) {
  let run = [];
  for (const frame of frames.filter((f) => f.at > from)) {
    // Frames that were buffered before an outage are followed by a gap, and do not count.
    if (frame.height < camera.height || frame.at - run.at(-1)?.at > 500) run = [];
    if (frame.height >= camera.height && run.push(frame) === camera.frameRate) return (run[0].at - from) / 1000;
  }
  return null;
}

/**
 * The frame rate and mean height between from and to: what a low stall time has cost.
 * @param {Frame[]} frames
 * @param {number} from
 * @param {number} to
 * @returns {{fps: number, height: number}}
 */
export function quality(frames, from, to) {
  const shown = frames.filter((f) => f.at >= from && f.at < to);
  return { fps: (1000 * shown.length) / (to - from), height: shown.reduce((sum, f) => sum + f.height, 0) / (shown.length || 1) };
}
