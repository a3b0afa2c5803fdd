// @ts-check
// The speaker mute. The page stays subscribed, so it still shows who speaks, and unmuting needs no negotiation.
import { t } from "../i18n.js";
import { notify } from "./notices.js";
import { isCompanion } from "./silence.js";

/** @import { CallState } from "./call.js" */

const TOPIC = "speakerMute";

/**
 * Reports whether the mute is what keeps the user from hearing the meeting.
 * @param {Readonly<CallState>} state
 */
export const speakerIsMuted = (state) => state.preferences.speakerMuted && !isCompanion(state);

/**
 * @param {CallState} state
 * @param {boolean} muted
 */
export function muteSpeaker(state, muted) {
  state.preferences.speakerMuted = muted;
  notify(state, t(muted ? "speakerMuted" : "speakerUnmuted"), { topic: TOPIC });
}

/**
 * Reminds a user who enters, or who unmutes the microphone and will expect an answer.
 * @param {CallState} state
 * @param {Readonly<CallState>} before
 */
export function remindOfSpeakerMute(state, before) {
  const unmuted = state.devices.inputs.microphone.wanted && !before.devices.inputs.microphone.wanted;
  if (speakerIsMuted(state) && (unmuted || !before.entered)) {
    notify(state, t("speakerMuted"), { topic: TOPIC, important: true });
  }
}
