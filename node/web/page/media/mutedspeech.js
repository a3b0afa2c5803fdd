// @ts-check
// Notices that the user speaks into a muted microphone. The audio is only measured, in this page.
import { sleep } from "../client/sleep.js";
import { measureLevel } from "./level.js";

/** About 3 s of level readings, of which SPEECH_READINGS must be speech. A cough is shorter. */
const WINDOW = 36, SPEECH_READINGS = 18;
/** Speech is above -35 dB, and RISE times louder than its own pauses, which a fan is not. */
const SPEECH_LEVEL = 0.05, RISE = 2;
/** In ms. The user may be talking to somebody in the room. */
const HINT_INTERVAL = 60_000;
/** In ms. Creating an AudioContext blocks the page, which must first show the click on Mute. */
const START_DELAY = 500;

/** @param {number[]} levels */
export function isSpeech(levels) {
  const threshold = Math.max(SPEECH_LEVEL, RISE * Math.min(...levels));
  return levels.filter((level) => level > threshold).length >= SPEECH_READINGS;
}

export class MutedSpeech {
  /** @type {MediaStreamTrack | null} */
  #device = null;
  #measurement = new AbortController();
  #hint;

  /** @param {() => void} hint */
  constructor(hint) {
    this.#hint = hint;
  }

  /** @param {MediaStreamTrack | null} device the microphone while it is muted */
  async follow(device) {
    if (device === this.#device) return;
    this.#device = device;
    this.#measurement.abort();
    if (!device) return;
    const { signal } = this.#measurement = new AbortController();
    await sleep(START_DELAY, signal);
    if (signal.aborted) return;
    const copy = Object.assign(device.clone(), { enabled: true });
    signal.addEventListener("abort", () => copy.stop());
    let levels = /** @type {number[]} */ ([]), hintedAt = 0;
    measureLevel(copy, (level) => {
      if (!level) return; // the first readings precede the audio
      levels = [...levels, level].slice(-WINDOW);
      if (!isSpeech(levels) || Date.now() - hintedAt < HINT_INTERVAL) return;
      hintedAt = Date.now();
      this.#hint();
    }, signal);
  }
}
