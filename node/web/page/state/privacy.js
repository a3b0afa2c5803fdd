// @ts-check
// The notices that the meeting is being recorded or transcribed. They cannot be dismissed.
import { t } from "../i18n.js";
import { announce } from "./notices.js";
import { STOPPED } from "./transcript.js";

/** @import { CallState } from "./call.js" */

/**
 * @param {{recording: boolean, streamed?: boolean}} room
 * @param {import("./transcript.js").Status} status
 * @returns {{recording: string, transcribing: string, trouble: string}} sentences, empty if they do not apply
 */
export function privacyNotices({ recording, streamed }, { state, transcript, minutes }) {
  const purpose = minutes ? "transcribingMinutes" : transcript ? "transcribingStored" : "transcribing";
  const trouble = state === "slow" ? t("speechSlow") : state === "down" ? t("speechDown") : "";
  return {
    recording: recording ? t(streamed ? "beingStreamed" : "beingRecorded") : "",
    transcribing: state === "stopped" ? "" : t(purpose),
    trouble: trouble && transcript ? `${trouble} ${t("transcriptGaps")}` : trouble,
  };
}

/** @param {Readonly<CallState>} state */
export const noticesOf = ({ room: { recording }, meeting: { streamed }, subtitles }) =>
  privacyNotices({ recording, streamed }, subtitles.status);

/**
 * Tells screen readers of each change, and of what applies when the user enters.
 * @param {CallState} state
 * @param {Readonly<CallState>} before
 */
export function announcePrivacy(state, before) {
  const now = noticesOf(state);
  const known = before.entered ? noticesOf(before) : privacyNotices({ recording: false }, STOPPED);
  const sentences = [
    now.recording !== known.recording && (now.recording || t("recordingOver")),
    now.transcribing !== known.transcribing && (now.transcribing || t("transcribingOver")),
    now.trouble !== known.trouble && now.transcribing && (now.trouble || t("speechBack")),
  ].filter(Boolean);
  if (sentences.length) announce(state, sentences.join(" "));
}
