// @ts-check
// The meeting's lock. In an encrypted meeting the pages enforce it with their keys, whatever the server answers.
import { t } from "../../../web/page/i18n.js";
import { confirmDecision, decideOnKeys } from "../../../web/page/state/extension.js";
import { updateCall } from "./loop/incall.js";
import { moderates } from "./role.js";

/** @import { State } from "./moderation.js" */

/** @param {Readonly<State>} state */
export const isLocked = ({ call: { room: { keys } }, status, lockReported }) =>
  (keys ? keys.locked || lockReported : status.locked);

/**
 * @param {State} state
 * @param {boolean} on
 */
export function lockKeys(state, on) {
  state.lockReported = false;
  updateCall(state, decideOnKeys, { kind: "lock", on, withAbsent: state.groupsOpen });
}

/** @param {State} state */
export function confirmLock(state) {
  if (state.call.room.keys) updateCall(state, confirmDecision, t("keysLocked"));
}

/**
 * While the user's own change is on its way, the server may report a lock that they have since lifted.
 * @param {State} state
 * @param {boolean} wasLocked in the status before this one
 */
export function noteReportedLock(state, wasLocked) {
  const isNews = !wasLocked && !state.controls.sending.includes("lock");
  state.lockReported = state.status.locked && (state.lockReported || isNews);
  adoptLock(state);
}

/**
 * The switch must not show a lock that is only the node's word.
 * @param {State} state
 */
export function adoptLock(state) {
  const { keys } = state.call.room;
  if (!state.lockReported || !keys?.sending) return;
  state.lockReported = false;
  if (!keys.locked && moderates(state)) lockKeys(state, true);
}
