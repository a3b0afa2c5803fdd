// @ts-check
// A word is a rising scale, so a recording shows which of its parts were played, and when. Consecutive words use
// different frequencies, because a late word can overlap the next ones.

export const WORD_MS = 400;
export const AMPLITUDE = 0.2;
/** Of a recording, in Hz. */
export const SAMPLE_RATE = 16_000;
/** The tone that starts a recording, in Hz. */
export const MARKER = 300;
/** A word that starts to play later than this is lost. */
export const DEADLINE_MS = 4600;
/** The least time between two words. Those with the same frequencies are then more than DEADLINE_MS + WORD_MS apart. */
export const TURN_MS = 1300;

const STEPS = 10;
const STEP_MS = WORD_MS / STEPS;
const SCALES = 4;
const FRAME_MS = 10;
const FRAME_SIZE = (SAMPLE_RATE * FRAME_MS) / 1000;
// Tones at multiples of this frequency are orthogonal within a frame.
const SPACING = 1000 / FRAME_MS;
const LOWEST = 600;

/**
 * @param {number} turn counted from 0
 * @returns {number[]} the frequencies of its word, in Hz
 */
export function scaleOf(turn) {
  return Array.from({ length: STEPS }, (_, step) => LOWEST + SPACING * (step * SCALES + (turn % SCALES)));
}

/**
 * Lists the frames of which a tone fills at least half.
 * @param {ArrayLike<number>} samples
 * @param {number} frequency
 * @returns {number[]} their starts, in milliseconds
 */
function framesWith(samples, frequency) {
  const phases = Array.from({ length: FRAME_SIZE }, (_, i) => (2 * Math.PI * frequency * i) / SAMPLE_RATE);
  const cosines = phases.map(Math.cos), sines = phases.map(Math.sin), found = [];
  for (let start = 0; start + FRAME_SIZE <= samples.length; start += FRAME_SIZE) {
    let real = 0, imaginary = 0;
    for (let i = 0; i < FRAME_SIZE; i++) {
      real += samples[start + i] * cosines[i];
      imaginary += samples[start + i] * sines[i];
    }
    if ((2 * Math.hypot(real, imaginary)) / FRAME_SIZE >= AMPLITUDE / 2) found.push((1000 * start) / SAMPLE_RATE);
  }
  return found;
}

/**
 * @typedef {object} Recording
 * @property {ArrayLike<number>} samples
 * @property {[number, number][]} clock pairs of the audio clock, from the marker, and Unix time, in milliseconds. The
 *   audio clock falls behind whenever the browser misses a buffer.
 */

/**
 * Measures each word in a recording. Concealment can prolong a step, but cannot make up for another.
 * @param {Recording} recording
 * @param {number[]} spoken when each turn's word started, as Unix time in milliseconds
 * @returns {{heardMs: number, lateMs: number | null}[]} lateMs is the latency of the first part that was played
 */
export function measureWords({ samples, clock }, spoken) {
  const [origin] = framesWith(samples, MARKER);
  if (origin === undefined) {
    throw new Error("the recording lacks its marker, so the browser's audio output did not run");
  }
  const unixTime = (/** @type {number} */ ms) => {
    const [audio, unix] = clock.findLast(([at]) => at <= ms - origin) ?? clock[0];
    return unix + ms - origin - audio;
  };
  return spoken.map((at, turn) => {
    const latencies = scaleOf(turn).map((frequency, step) => framesWith(samples, frequency)
      .map((ms) => unixTime(ms) - at - step * STEP_MS)
      .filter((late) => late > -STEP_MS && late <= DEADLINE_MS));
    const heardMs = latencies.reduce((sum, frames) => sum + Math.min(STEP_MS, frames.length * FRAME_MS), 0);
    return { heardMs, lateMs: heardMs > 0 ? Math.round(latencies.flat()[0]) : null };
  });
}
