// @ts-check
// Notices that the user speaks into a muted microphone. The audio is only measured, in this page.
import { Meter } from "../devices.js";

/** About 3 s of Meter readings, of which SPEECH_READINGS must be speech. A cough is shorter. */
const WINDOW = 36, SPEECH_READINGS = 18;
/** Speech is above -35 dB, and RISE times louder than its own pauses, which a fan is not. */
const SPEECH_LEVEL = 0.05, RISE = 2;
/** In ms. The user may be talking to somebody in the room. */
const HINT_INTERVAL = 60_000;

/** @param {number[]} levels */
export function isSpeech(levels) {
  const threshold = Math.max(SPEECH_LEVEL, RISE * Math.min(...levels));
  return levels.filter((level) => level > threshold).length >= SPEECH_READINGS;
}

export class MutedSpeech {
  /** @type {MediaStreamTrack | null} */
  #device = null;
  /** @type {MediaStreamTrack | undefined} */
  #copy;
  /** @type {number[]} */
  #levels = [];
  #hintedAt = 0;
  #meter;

  /** @param {() => void} hint */
  constructor(hint) {
    this.#meter = new Meter({}, (/** @type {number} */ level) => {
      if (!level) return; // the first readings precede the audio
      this.#levels = [...this.#levels, level].slice(-WINDOW);
      if (!isSpeech(this.#levels) || Date.now() - this.#hintedAt < HINT_INTERVAL) return;
      this.#hintedAt = Date.now();
      hint();
    });
  }

  /** @param {MediaStreamTrack | null} device the microphone while it is muted */
  follow(device) {
    if (device === this.#device) return;
    this.#device = device;
    this.#levels = [];
    this.#hintedAt = 0;
    this.#copy?.stop();
    this.#copy = device ? Object.assign(device.clone(), { enabled: true }) : undefined;
    this.#meter.follow(this.#copy);
  }
}
