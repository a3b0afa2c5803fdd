// @ts-check
// Whether the user has chosen to do without audio. companion.js and speakermute.js have the transitions.

/** @import { CallState } from "./call.js" */

/**
 * Reports whether the page is in the mode "I am in the meeting room". It reads the room's name, so that a suspension
 * ends in the same step that reports the return.
 * @param {Pick<CallState, "preferences" | "room">} state
 */
export function isCompanion({ preferences: { companion, companionOnlyIn }, room }) {
  const suspended = companionOnlyIn !== "" && room.name !== "" && room.name !== companionOnlyIn;
  return companion !== "" && !suspended;
}

/**
 * Reports whether the page must play nothing, not even a tone.
 * @param {Pick<CallState, "preferences" | "room">} state
 */
export const isSilent = (state) => isCompanion(state) || state.preferences.speakerMuted;
