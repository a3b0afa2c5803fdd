// @ts-check
// The page's one model of its devices and its connection: what the user asked for, what the browser has, and a pure step
// that reconciles them. media/controller.js feeds it events and carries out its effects.
import { applyToConnection, idleConnection, reconcileConnection } from "./connection.js";
import { applyToInputs, closedInput, INPUTS, reconcileInputs, turnOff } from "./inputs.js";

/**
 * @typedef {"microphone" | "camera" | "screen"} InputName
 * @typedef {"microphone" | "camera" | "speaker"} DeviceKind
 * @typedef {{kind: DeviceKind, id: string, group: string, label: string}} Device
 * @typedef {{kind: string, text?: string}} Failure kind is the key of a text; for "left", text is the node's reason
 *
 * @typedef {object} State
 * @property {number} now the time of the last event in ms, which also advances while the computer sleeps
 * @property {"closed" | "preview" | "call"} view
 * @property {boolean} suspended the page is in the background on a phone, where it cannot open devices
 * @property {boolean} companion another device in the room has the audio, so the microphone stays closed
 * @property {boolean} unprocessed the microphone is captured without the browser's processing and the noise filter
 * @property {Device[]} devices the system's default of each kind comes first
 * @property {Record<DeviceKind, string>} chosen device IDs, or "" for the default
 * @property {Record<InputName, import("./inputs.js").Input>} inputs
 * @property {number} captures the number of the last capture
 * @property {import("./connection.js").Connection} connection
 *
 * @typedef {import("./inputs.js").InputEvent | import("./connection.js").ConnectionEvent | {type: "tick"}} Event
 *
 * @typedef {{type: "open", input: InputName, capture: number, device: string, filtered: boolean, unprocessed: boolean}
 *   | {type: "close", capture: number}
 *   | {type: "notice", key: string, label?: string}
 *   | {type: "connect", resume: boolean}
 *   | {type: "renew"}
 *   | {type: "end", why: Failure | null}} Effect
 */

/** In ms. A user who was cut off for this long may have walked away, or started another conversation. */
export const ABSENCE_TIMEOUT = 60_000;
/** In ms. A join that has hung or waited starts to send only if the user's last input is more recent than this. */
export const IDLE_TIMEOUT = 30_000;

/**
 * @param {{microphone: boolean, camera: boolean}} wanted
 * @param {Record<DeviceKind, string>} chosen
 * @returns {State}
 */
export function initialState(wanted, chosen) {
  const inputs = { microphone: closedInput(wanted.microphone), camera: closedInput(wanted.camera), screen: closedInput(false) };
  return {
    now: 0, view: "closed", suspended: false, companion: false, unprocessed: false, devices: [], chosen, inputs,
    captures: 0, connection: idleConnection(),
  };
}

/**
 * During a call, the model needs an event about once a second, and one at connection.retryAt.
 * @param {State} before
 * @param {Event} event
 * @param {number} now
 * @param {number} [idle] the time since the user's last input, in ms
 * @returns {{state: State, effects: Effect[]}}
 */
export function step(before, event, now, idle = 0) {
  const state = structuredClone(before);
  /** @type {Effect[]} */
  const effects = [];
  if (now - before.now >= ABSENCE_TIMEOUT) applyToConnection(state, { type: "lost" }, effects); // the computer has slept
  state.now = now;
  muteIfAbsent(state);
  applyToConnection(state, event, effects);
  if (idle >= IDLE_TIMEOUT && [before, state].some(({ connection }) => connection.phase === "joining")) {
    for (const name of INPUTS) turnOff(state.inputs[name], "mutedAfterWait");
  }
  applyToInputs(state, event, effects);
  reconcileConnection(state, effects);
  reconcileInputs(state, effects);
  return { state, effects };
}

/** @param {State} state */
function muteIfAbsent({ now, connection, inputs }) {
  if (connection.phase !== "reconnecting") return;
  for (const input of INPUTS.map((name) => inputs[name])) {
    if (input.wanted && now - Math.max(connection.lostAt, input.wantedAt) >= ABSENCE_TIMEOUT) turnOff(input, "mutedAfterAbsence");
  }
}
