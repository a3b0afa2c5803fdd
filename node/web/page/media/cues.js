// @ts-check
// Short tones on the selected speaker.
import { route } from "./playback.js";
import { speaker } from "../state/model/inputs.js";

/** @import { Controller } from "./controller.js" */

/** The notes of each cue, in Hz. */
const CUES = { knock: [392, 392], admitted: [523, 784], hand: [659, 880], message: [988] };
/** In ms between two cues of a kind, so that a lively chat stays discreet. */
const CUE_INTERVAL = 10_000;
/** @type {Map<string, number>} */
const playedAt = new Map();

/**
 * The caller checks whether the user wants cues.
 * @param {keyof typeof CUES} name
 * @param {Controller} controller
 */
export function playCue(name, controller) {
  if (Date.now() - (playedAt.get(name) ?? 0) < CUE_INTERVAL) return;
  playedAt.set(name, Date.now());
  chime(controller, CUES[name], 0.08, 0.2);
}

/**
 * By default, this is the louder tone for the speaker test and for alerts.
 * @param {Controller} controller
 * @param {number[]} notes in Hz
 * @param {number} volume
 * @param {number} seconds of each note
 */
export async function chime(controller, notes = [660], volume = 0.2, seconds = 0.8) {
  if (controller.state.companion) return;
  const context = new AudioContext(), output = context.createMediaStreamDestination(), audio = new Audio();
  setTimeout(() => {
    audio.srcObject = null;
    context.close();
  }, 2000);
  await route(audio, speaker(controller.state));
  audio.srcObject = output.stream;
  notes.forEach((frequency, i) => {
    const start = context.currentTime + 0.1 + i * seconds, tone = new OscillatorNode(context, { frequency }), fade = new GainNode(context);
    fade.gain.setValueAtTime(volume, start).exponentialRampToValueAtTime(0.001, start + seconds);
    tone.connect(fade).connect(output);
    tone.start(start);
    tone.stop(start + seconds);
  });
  await audio.play().catch((err) => console.info("no tone", err));
}
