// @ts-check
// A host's removals, locks and admissions in an end-to-end encrypted meeting. The page acts on the click, and reports
// success only once every member's page has confirmed it. The node's answer proves nothing.
import { t } from "../i18n.js";
import { emit } from "./effects.js";
import { cue, notify } from "./notices.js";

/** @import { Status } from "../client/encryption/status.js" */
/** @import { CallState } from "./call.js" */

/**
 * @typedef {object} Decisions
 * @property {number} count of the user's, during the call
 * @property {string} room in which they made the last
 * @property {string[]} confirmations the notices that wait for them to take effect
 * @property {ReadonlyMap<string, number>} unconfirmed by key, since when each member has owed a confirmation
 */

/** @returns {Decisions} */
export const initialDecisions = () => ({ count: 0, room: "", confirmations: [], unconfirmed: new Map() });

/**
 * Does nothing in a meeting without encryption.
 * @param {CallState} state
 * @param {import("../client/encryption/orders.js").Decision} decision
 */
export function decideOnKeys(state, decision) {
  const { keys, room } = state;
  if (!room.keys) return;
  keys.decisions = { ...keys.decisions, count: keys.decisions.count + 1, room: room.name };
  emit(state, { type: "decide", decision });
}

/**
 * Shows a notice once the user's decisions so far have taken effect. Without encryption, that is now.
 * @param {CallState} state
 * @param {string} text
 */
export function confirmDecision(state, text) {
  const { keys, room } = state;
  if (room.keys) keys.decisions = { ...keys.decisions, confirmations: [...keys.decisions.confirmations, text] };
  else notify(state, text);
}

/**
 * @param {CallState} state
 * @param {Readonly<CallState>} before
 * @param {Status} status
 */
export function reconcileDecisions(state, before, { decided, unconfirmed, sending, asking, locked }) {
  const { keys, room, now } = state, known = new Set(before.room.keys?.asking.map(({ key }) => key));
  if (asking.some(({ key }) => !known.has(key))) cue(state, "knock");
  if (room.keys !== before.room.keys || room.recovering !== before.room.recovering) {
    const since = (/** @type {string} */ key) => keys.decisions.unconfirmed.get(key) ?? now;
    const owing = room.recovering ? [] : unconfirmed;
    keys.decisions = { ...keys.decisions, unconfirmed: new Map(owing.map(({ key }) => [key, since(key)])) };
  }
  if (before.room.keys?.locked && !locked) {
    if (room.self.role) notify(state, t("keysUnlocked"), { important: true });
    keys.decisions = { ...keys.decisions, confirmations: keys.decisions.confirmations.filter((text) => text !== t("keysLocked")) };
  }
  const { count, confirmations, room: decidedIn } = keys.decisions;
  // The members of the next room have confirmed nothing about this one.
  const moved = room.name !== decidedIn, done = decided === count && unconfirmed.length === 0 && sending;
  if (confirmations.length === 0 || !(done || moved)) return;
  if (!moved) notify(state, confirmations.join(" "));
  keys.decisions = { ...keys.decisions, confirmations: [] };
}
