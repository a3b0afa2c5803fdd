// @ts-check
// What is wrong with the connection, the devices or the audio. Unlike a notice, it stays on screen while it lasts.
import { Source } from "../client/messages.js";
import { trackOf } from "../client/participant.js";
import { language, t } from "../i18n.js";
import { emit } from "./effects.js";
import { INPUTS } from "./model/inputs.js";
import { notify } from "./notices.js";
import { isSilent } from "./silence.js";

/** @import { CallState } from "./call.js" */

/**
 * @typedef {"poorConnection" | "cpuLimited" | "microphoneSilent"} Advice the key of a text
 *
 * @typedef {object} Problems
 * @property {Advice[]} advice
 * @property {Advice[]} dismissed for the rest of the call
 * @property {Partial<Record<Advice, number>>} streaks the consecutive samples that contradict what is shown
 * @property {boolean} audioBlocked the browser waits for a click before it plays
 * @property {boolean} audioElsewhere another tab has the microphone, and plays the audio
 *
 * @typedef {"info" | "wait" | "act"} Level "act" is red: something stays broken until the user acts. "wait" is a fault
 *   that the page handles, or that the user can live with. "info" is no fault.
 */

/** Consecutive samples, two seconds apart, before advice appears or disappears. */
const SAMPLE_LIMIT = 5;
/** More participants are only counted. */
const NAME_LIMIT = 3;
const ACT = /(Denied|Busy)$|^(insecure|trackRefused|blurFailed|microphoneSilent|soundBlocked)$/;
const WAIT = /^(reconnecting|readmitting|poorConnection|cpuLimited|denoiseFailed|mutedAfterAbsence|mutedAfterWait)$/;

/** @returns {Problems} */
export const initialProblems = () =>
  ({ advice: [], dismissed: [], streaks: {}, audioBlocked: false, audioElsewhere: false });

/**
 * @param {string[]} keys of texts
 * @returns {Level} the most urgent
 */
export const levelOf = (keys) =>
  (keys.some((key) => ACT.test(key)) ? "act" : keys.some((key) => WAIT.test(key)) ? "wait" : "info");

/**
 * Returns the key of the text that explains why the user hears nothing, or "".
 * @param {Readonly<CallState>} state
 */
export function silenceOf(state) {
  const { devices: { connection }, room, problems } = state;
  if (connection.waiting) return "readmitting";
  if (connection.phase === "reconnecting" && !room.moving) return "reconnecting";
  if (isSilent(state)) return "";
  return problems.audioElsewhere ? "audioElsewhere" : problems.audioBlocked ? "soundBlocked" : "";
}

/**
 * Returns the keys of the problems that the user can dismiss.
 * @param {Readonly<CallState>} state
 */
export const problemsOf = ({ devices, problems }) =>
  [...new Set([...INPUTS.map((input) => devices.inputs[input].problem).filter(Boolean), ...problems.advice])];

/**
 * Returns a sentence about the participants whose microphone does not reach this page, or "".
 * @param {CallState["room"]} room
 */
export function unheardOf({ participants, self }) {
  const names = [...participants.values()].filter((p) => p.lost && p !== self && trackOf(p, Source.MICROPHONE))
    .map(({ name }) => name);
  if (names.length > NAME_LIMIT) return t("unheardMany", { n: names.length });
  return names.length ? t("unheard", { names: new Intl.ListFormat(language).format(names) }) : "";
}

/**
 * Takes a sample of the connection, and shows or hides the advice that several samples agree on.
 * @param {CallState} state
 * @param {Record<string, any>[]} report the publishing connection's statistics
 * @param {{id: string, muted: boolean} | null} microphone its track, if the user has unmuted it
 */
export function observeConnection({ problems, room, stage, preferences }, report, microphone) {
  const poor = room.quality === "poor" || [...room.paused].some((sid) => stage.sizes.has(sid));
  /** @type {[Advice, boolean][]} */
  const sample = [
    ["cpuLimited", report.some((row) => row.active && row.qualityLimitationReason === "cpu")],
    // A working microphone picks up some noise. Its track is muted if the system withholds the audio.
    ["microphoneSilent", microphone !== null
      && (microphone.muted
        || report.some((row) => row.trackIdentifier === microphone.id && row.totalAudioEnergy === 0))],
    ["poorConnection", poor && !room.recovering && !preferences.lowBandwidth],
  ];
  for (const [advice, applies] of sample) {
    const shown = problems.advice.includes(advice);
    const streak = applies === shown ? 0 : (problems.streaks[advice] ?? 0) + 1;
    problems.streaks = { ...problems.streaks, [advice]: streak % SAMPLE_LIMIT };
    if (streak < SAMPLE_LIMIT || problems.dismissed.includes(advice)) continue;
    problems.advice = shown ? problems.advice.filter((other) => other !== advice) : [...problems.advice, advice];
  }
}

/** @param {CallState} state */
export function dismissProblems(state) {
  const { problems } = state;
  Object.assign(problems, { advice: [], dismissed: [...problems.dismissed, ...problems.advice] });
  emit(state, { type: "device", event: { type: "dismiss" } });
  emit(state, { type: "focus", ids: ["grid"] });
}

/**
 * @param {CallState} state
 * @param {boolean} on
 */
export function saveBandwidth(state, on) {
  state.preferences.lowBandwidth = on;
  state.problems.advice = state.problems.advice.filter((advice) => advice !== "poorConnection");
  if (on) emit(state, { type: "device", event: { type: "want", input: "camera", on: false } });
  notify(state, t(on ? "lowBandwidthOn" : "lowBandwidthOff"));
}

/**
 * @param {CallState} state
 * @param {{audioBlocked: boolean, audioElsewhere: boolean}} audio
 */
export function audioChanged(state, audio) {
  const moved = audio.audioElsewhere && !state.problems.audioElsewhere;
  Object.assign(state.problems, audio);
  if (moved) emit(state, { type: "device", event: { type: "want", input: "microphone", on: false } });
}
