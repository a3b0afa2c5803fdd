// @ts-check
// The notices that the meeting is being recorded or transcribed. They cannot be dismissed.
import { t } from "../i18n.js";
import { announce } from "./notices.js";
import { STOPPED } from "./transcript.js";

/** @import { CallState } from "./call.js" */

/**
 * @param {boolean} recording
 * @param {import("./transcript.js").Status} status
 * @returns {{recording: string, transcribing: string, trouble: string}} sentences, empty if they do not apply
 */
export function privacyNotices(recording, { state, transcript, minutes }) {
  const purpose = minutes ? "transcribingMinutes" : transcript ? "transcribingStored" : "transcribing";
  const trouble = state === "slow" ? t("speechSlow") : state === "down" ? t("speechDown") : "";
  return {
    recording: recording ? t("beingRecorded") : "",
    transcribing: state === "stopped" ? "" : t(purpose),
    trouble: trouble && transcript ? `${trouble} ${t("transcriptGaps")}` : trouble,
  };
}

/**
 * Tells screen readers of each change, and of what applies when the user enters.
 * @param {CallState} state
 * @param {Readonly<CallState>} before
 */
export function announcePrivacy(state, before) {
  const now = privacyNotices(state.room.recording, state.subtitles.status);
  const known = before.entered ? privacyNotices(before.room.recording, before.subtitles.status)
    : privacyNotices(false, STOPPED);
  const sentences = [
    now.recording !== known.recording && (now.recording || t("recordingOver")),
    now.transcribing !== known.transcribing && (now.transcribing || t("transcribingOver")),
    now.trouble !== known.trouble && now.transcribing && (now.trouble || t("speechBack")),
  ].filter(Boolean);
  if (sentences.length) announce(state, sentences.join(" "));
}
