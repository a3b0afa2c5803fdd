// @ts-check
// How a transition asks for something outside the state, and so stays pure.

/** @import { CallState, Effect } from "./call.js" */
/** @import { Stepped } from "./loop.js" */

/**
 * Asks for an effect, which is carried out once the step is complete.
 * @param {CallState} state
 * @param {Effect} effect
 */
export function emit(state, effect) {
  state.effects = [...state.effects, effect];
}

/**
 * Asks for another step at a time. The request only lasts until the next step, so a reconciler must repeat it.
 * @param {Stepped<unknown>} state
 * @param {number} time on the clock of state.now
 */
export function wakeAt(state, time) {
  state.wakeAt = Math.min(state.wakeAt, time);
}

/**
 * Reports whether a time has come. If not, it calls wakeAt.
 * @param {Stepped<unknown>} state
 * @param {number} time on the clock of state.now
 */
export function isDue(state, time) {
  if (time > state.now) wakeAt(state, time);
  return time <= state.now;
}

/**
 * Reports whether the user has just entered the room, so that what they find there is no news.
 * @param {Readonly<CallState>} state
 * @param {Readonly<CallState>} before
 */
export const justEntered = (state, before) => !before.entered || state.room.name !== before.room.name;
