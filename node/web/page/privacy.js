// @ts-check
// The notices that the meeting is being recorded or transcribed. They cannot be dismissed.
import { announce, byId } from "./dom.js";
import { t } from "./i18n.js";
import { showIndicator } from "./indicators.js";

/** @typedef {{recording: string, transcribing: string, trouble: string}} Notices texts, empty if they do not apply */

/**
 * @param {boolean} recording
 * @param {import("./transcript.js").Status} status
 * @returns {Notices}
 */
export function notices(recording, { state, transcript, minutes }) {
  const purpose = t(minutes ? "transcribingMinutes" : transcript ? "transcribingStored" : "transcribing");
  const trouble = { slow: t("speechSlow"), down: t("speechDown"), running: "", stopped: "" }[state];
  return {
    recording: recording ? t("beingRecorded") : "",
    transcribing: state === "stopped" ? "" : purpose,
    trouble: trouble && transcript ? `${trouble} ${t("transcriptGaps")}` : trouble,
  };
}

/**
 * Returns what screen readers announce when the notices change.
 * @param {Notices} before
 * @param {Notices} now
 * @returns {string}
 */
export function announcement(before, now) {
  return [
    now.recording !== before.recording && (now.recording || t("recordingOver")),
    now.transcribing !== before.transcribing && (now.transcribing || t("transcribingOver")),
    now.trouble !== before.trouble && now.transcribing && (now.trouble || t("speechBack")),
  ].filter(Boolean).join(" ");
}

/** @type {Notices} */
const NONE = { recording: "", transcribing: "", trouble: "" };

export class PrivacyNotices {
  #shown = NONE;

  /** @param {AbortSignal} signal aborts when the call ends */
  constructor(signal) {
    signal.addEventListener("abort", () => {
      this.#show(NONE);
      byId("announcements").replaceChildren();
    });
  }

  /** @param {Notices} now */
  draw(now) {
    const text = announcement(this.#shown, now);
    if (!text) return;
    this.#show(now);
    announce(text);
  }

  /** @param {Notices} now */
  #show(now) {
    this.#shown = now;
    showIndicator("recording", now.recording, t("recordingTab"));
    showIndicator("transcribing", now.transcribing, t("transcribingShort"));
    showIndicator("speech-trouble", now.trouble);
  }
}
