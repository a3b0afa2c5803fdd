// @ts-check
// The hosts' switches and menus for the whole meeting. Each shows the user's choice until the server reports another.
import { STATUS } from "./hoststatus.js";
import { confirmLock, isLocked, lockKeys } from "./lock.js";
import { readAgain } from "./loop/polling.js";
import { fail, runTask } from "./loop/tasks.js";

/** @import { State } from "./moderation.js" */

/** By the ID of each control. */
const INITIAL = {
  lock: false, "allow-screen": true, webinar: false, "chat-history": false, "chat-mode": "everyone",
  "private-chat": true, "spoken-language": "", "subtitles-on": false, "transcript-on": false, "minutes-on": false,
};

/**
 * @typedef {typeof INITIAL} Values
 * @typedef {keyof Values} Control
 *
 * @typedef {object} Controls
 * @property {Values} shown
 * @property {Values} reported by the server
 * @property {Control[]} sending those whose request has not been answered
 */

/** @type {Controls} */
export const INITIAL_CONTROLS = { shown: INITIAL, reported: INITIAL, sending: [] };

/** @type {Record<Control, (shown: Values) => [route: string, body: object] | undefined>} */
const REQUESTS = {
  lock: (shown) => ["/lock", { on: shown.lock }],
  "allow-screen": (shown) => ["/screen", { on: shown["allow-screen"] }],
  webinar: (shown) => ["/webinar", { on: shown.webinar }],
  "chat-history": (shown) => ["/chat/history", { on: shown["chat-history"] }],
  "chat-mode": (shown) => ["/chat/mode", { mode: shown["chat-mode"] }],
  "private-chat": (shown) => ["/chat/private", { on: shown["private-chat"] }],
  "spoken-language": (shown) => (shown["subtitles-on"] ? transcription(shown, {}) : undefined),
  // Minutes need a transcript, and a transcript needs subtitles.
  "subtitles-on": (shown) => transcription(shown, { on: shown["subtitles-on"], transcript: false, minutes: false }),
  "transcript-on": (shown) => transcription(shown, { minutes: false }),
  "minutes-on": (shown) => transcription(shown, { transcript: true }),
};

/**
 * @param {Values} shown
 * @param {{on?: boolean, transcript?: boolean, minutes?: boolean}} change
 * @returns {[string, object]}
 */
const transcription = ({ "spoken-language": language, "transcript-on": transcript, "minutes-on": minutes }, change) =>
  ["/transcription", { on: true, language, transcript, minutes, ...change }];

/**
 * @param {Readonly<State>} state
 * @returns {Partial<Values>} without subtitles, the server has no language
 */
function reportedValues(state) {
  const { status, call: { transcription: { state: phase, transcript, minutes, language = "" } } } = state;
  return {
    lock: isLocked(state), "allow-screen": status.screen_share, webinar: Boolean(status.webinar),
    "chat-history": Boolean(status.chat_history), "chat-mode": status.chat ?? "everyone",
    "private-chat": status.private_chat ?? true,
    "subtitles-on": phase !== "stopped", "transcript-on": transcript, "minutes-on": minutes,
    ...phase !== "stopped" && { "spoken-language": language },
  };
}

/**
 * Shows a value only when it changes on the server, so that a report does not undo a change that is on its way there.
 * @param {State} state
 */
export function takeReport(state) {
  const { controls } = state, { shown, reported, sending } = controls;
  const changed = /** @type {[Control, unknown][]} */ (Object.entries(reportedValues(state)))
    .filter(([control, value]) => !sending.includes(control) && reported[control] !== value);
  if (!changed.length) return;
  controls.shown = { ...shown, ...Object.fromEntries(changed) };
  controls.reported = { ...reported, ...Object.fromEntries(changed) };
}

/**
 * The call itself reports the subtitles, and the lock of an encrypted meeting.
 * @param {State} state
 * @param {Readonly<State>} before
 */
export function followControls(state, before) {
  const { transcription: status, room: { keys } } = state.call;
  if (status !== before.call.transcription || keys?.locked !== before.call.room.keys?.locked) takeReport(state);
}

/**
 * @param {State} state
 * @param {Control} control
 * @param {string | boolean} value
 */
export function changeControl(state, control, value) {
  const { controls } = state;
  controls.shown = { ...controls.shown, [control]: value };
  if (control === "lock") lockKeys(state, Boolean(value));
  if (!controls.sending.includes(control)) send(state, control);
}

/**
 * Sends a control's changes one after another, and restores its value if the server refuses.
 * @param {State} state
 * @param {Control} control
 */
function send(state, control) {
  const { shown, sending } = state.controls, request = REQUESTS[control](shown);
  if (!request) return;
  state.controls.sending = [...sending, control];
  /** @type {(later: State) => boolean} returns false if the user has chosen another value meanwhile, which it sends */
  const settle = (later) => {
    const { controls } = later, isLast = controls.shown[control] === shown[control];
    controls.sending = controls.sending.filter((other) => other !== control);
    if (!isLast) send(later, control);
    return isLast;
  };
  runTask(state, ({ client }) => client.post(...request), (later) => {
    if (!settle(later)) return;
    readAgain(later, STATUS);
    if (control === "lock" && shown.lock) confirmLock(later);
  }, (later, err) => {
    if (!settle(later)) return;
    later.controls.shown = { ...later.controls.shown, [control]: later.controls.reported[control] };
    takeReport(later);
    fail(later, err);
  });
}
