// @ts-check
// The time until the groups close.
import { t } from "../../../../web/page/i18n.js";
import { wakeAt } from "../../../../web/page/state/effects.js";
import { notify } from "../../../../web/page/state/extension.js";
import { updateCall } from "../loop/incall.js";

/** @import { State } from "./groups.js" */

/** In ms before the end: when the user is warned, because screen readers do not read a timer. */
const WARNING_TIME = 60_000;

/**
 * @typedef {object} Countdown
 * @property {number} endsAt on the clock of state.now, or Infinity without a timer
 * @property {number | undefined} seconds that are left
 * @property {boolean} warned
 */

/** @type {Countdown} */
export const NO_COUNTDOWN = { endsAt: Infinity, seconds: undefined, warned: false };

/**
 * @param {State} state
 * @param {number} ms that are left, or 0 to stop
 */
export function resetCountdown(state, ms) {
  state.countdown = ms ? { ...state.countdown, endsAt: state.now + ms } : NO_COUNTDOWN;
}

/**
 * Warns once when the end is near, and again if the time has been extended since.
 * @param {State} state
 */
export function tickCountdown(state) {
  const { endsAt, warned } = state.countdown;
  if (endsAt === Infinity) return;
  const left = Math.max(0, endsAt - state.now), near = left <= WARNING_TIME, seconds = Math.ceil(left / 1000);
  if (near && left > 0 && !warned) updateCall(state, notify, t("groupsEnding"), { important: true });
  Object.assign(state.countdown, { seconds, warned: near });
  if (left > 0) wakeAt(state, endsAt - (seconds - 1) * 1000);
}
