// @ts-check
// Everything that the call says to its user. A card stays while its condition lasts, and a passing notice fades.
import { byId, element } from "./dom.js";
import { t } from "./i18n.js";
import { put } from "./tile.js";

/**
 * "act" is red: something stays broken until the user acts. "wait" is a fault that the page handles, or that the user
 * can live with. "info" is no fault.
 * @typedef {"info" | "wait" | "act"} Level
 */

/** In ms. */
const PASSING_TIME = 7000;
const ACT = /(Denied|Busy)$|^(insecure|trackRefused|blurFailed|microphoneSilent|soundBlocked)$/;
const WAIT = /^(reconnecting|readmitting|poorConnection|cpuLimited|denoiseFailed|mutedAfterAbsence)$/;
/** A button already shows these, so only screen readers get them. */
const SPOKEN_ONLY = /^(microphone|camera)(On|Off)$/;

/**
 * @param {string[]} keys of texts
 * @returns {Level} the most urgent
 */
export const levelOf = (keys) =>
  keys.some((key) => ACT.test(key)) ? "act" : keys.some((key) => WAIT.test(key)) ? "wait" : "info";

/**
 * Shows a text in the card that contains an element. A card without text takes no space, but remains a live region.
 * @param {HTMLElement} line
 * @param {string} text
 * @param {Level} level
 */
export function showCard(line, text, level) {
  put(line, text);
  line.parentElement?.setAttribute("data-level", text ? level : "");
}

export class Notices {
  /** @type {string[]} from before the meeting is seen */
  #early = [];
  /** @type {HTMLElement | undefined} */
  #replaceable;

  /** @param {AbortSignal} signal aborts when the call ends */
  constructor(signal) {
    signal.addEventListener("abort", () => {
      for (const id of ["notice", "polite-announcements"]) byId(id).replaceChildren();
      for (const id of ["banner", "problems"]) showCard(byId(id), "", "info");
    });
  }

  /**
   * Shows a text for a short time, or with welcome if the meeting has not begun.
   * @param {string} text
   * @param {boolean} [important] it stays for its whole time, beside later ones
   */
  pass(text, important = false) {
    if (byId("meeting").hidden) return void this.#early.push(text);
    if (!text) return;
    if (!important) this.#replaceable?.remove();
    const line = this.#add(text, "");
    if (!important) this.#replaceable = line;
  }

  /**
   * Shows a notice of the model.
   * @param {string} key
   * @param {string} [label] of a device
   */
  report(key, label) {
    if (!SPOKEN_ONLY.test(key)) this.pass(t(key, { label }), Boolean(label) || key === "screenAudioWithheld");
    else if (!byId("meeting").hidden) this.#add(t(key), "quiet"); // before that, the join may still mute the user
  }

  /** @param {string[]} texts shown together with those from before the meeting was seen */
  welcome(...texts) { this.pass([...texts, ...this.#early.splice(0)].join(" ").trim()); }

  /**
   * @param {string} text
   * @param {string} className
   */
  #add(text, className) {
    const line = byId("notice").appendChild(element("span", { className }, `${text} `));
    setTimeout(() => line.remove(), PASSING_TIME);
    return line;
  }

  /**
   * @param {import("./model/connection.js").Connection} connection
   * @param {boolean} soundBlocked
   * @param {boolean} moving to another room, which is no fault
   */
  drawConnection({ waiting, phase }, soundBlocked, moving) {
    const key = waiting ? "readmitting" : phase === "reconnecting" && !moving ? "reconnecting"
      : soundBlocked ? "soundBlocked" : "";
    showCard(byId("banner"), key && t(key), levelOf([key]));
    byId("sound").hidden = key !== "soundBlocked";
  }

  /**
   * @param {string[]} keys of the problems, which the user can dismiss
   * @param {string} unheard a sentence about those who cannot be heard, or ""
   */
  drawProblems(keys, unheard) {
    const text = [...keys.map((key) => t(key)), unheard].join(" ").trim(), level = levelOf(keys);
    showCard(byId("problems"), text, level === "info" && unheard ? "wait" : level);
    byId("problems-close").hidden = !keys.length;
    byId("low-bandwidth-offer").hidden = !keys.includes("poorConnection");
  }
}
