// @ts-check
// Everything that the call says to its user. A card stays while its condition lasts, and a passing notice fades.
import { byId, element, queueUp } from "./dom.js";
import { t } from "./i18n.js";
import { put } from "./tile.js";

/**
 * "act" is red: something stays broken until the user acts. "wait" is a fault that the page handles, or that the user
 * can live with. "info" is no fault.
 * @typedef {"info" | "wait" | "act"} Level
 */

/** In ms: how long a notice is shown, and how long if others wait for their turn. */
const PASSING_TIME = 7000, HURRIED_TIME = 3500;
const QUEUE_LIMIT = 6;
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
  if (!line.parentElement) return;
  line.parentElement.dataset.level = text ? level : "";
  queueUp(line.parentElement, Boolean(text));
}

/**
 * Each notice is a paragraph. Spans would merge into one text, which a screen reader repeats when any of them ends.
 * @param {string} text
 * @param {string} className
 */
const appendNotice = (text, className) => byId("notice").appendChild(element("p", { className }, `${text} `));

/** Passing notices take turns in a place of their own, so that they cover nothing. Screen readers get each at once. */
export class Notices {
  /** @type {string[]} from before the meeting is seen */
  #early = [];
  /** @type {HTMLElement[]} the first is shown */
  #queue = [];
  #shownAt = 0;
  #timer = 0;

  /** @param {AbortSignal} signal aborts when the call ends */
  constructor(signal) {
    // On a phone, an open panel leaves this much room for the cards.
    const cards = byId("cards");
    const sizes = new ResizeObserver(() => byId("meeting").style.setProperty("--cards", `${cards.offsetHeight}px`));
    sizes.observe(cards);
    signal.addEventListener("abort", () => {
      sizes.disconnect();
      clearTimeout(this.#timer);
      for (const id of ["notice", "polite-announcements"]) byId(id).replaceChildren();
      for (const id of ["banner", "problems"]) showCard(byId(id), "", "info");
    });
  }

  /**
   * Shows a text for a short time, or with welcome if the meeting has not begun.
   * @param {string} text
   * @param {boolean} [important] a later notice waits for it, instead of replacing it
   * @returns {HTMLElement | undefined} for withdraw
   */
  pass(text, important = false) {
    if (byId("meeting").hidden) return void this.#early.push(text);
    if (!text) return undefined;
    const line = appendNotice(text, important ? "important" : "");
    const kept = this.#queue.filter(({ className, textContent }) => className && textContent !== line.textContent);
    this.#show([...kept, line].slice(-QUEUE_LIMIT));
    return line;
  }

  /**
   * Like pass for an important notice, which outdates the last one about its topic.
   * @param {string} topic
   * @param {string} text
   */
  update(topic, text) {
    this.withdraw(this.#queue.find(({ dataset }) => dataset.topic === topic));
    const line = this.pass(text, true);
    if (line) line.dataset.topic = topic;
  }

  /** @param {HTMLElement | undefined} line a notice or an announcement that is no longer true */
  withdraw(line) {
    line?.remove();
    this.#show(this.#queue.filter((other) => other !== line));
  }

  /** @param {HTMLElement[]} queue */
  #show(queue) {
    for (const line of this.#queue) if (!queue.includes(line)) line.remove();
    if (queue[0] !== this.#queue[0]) this.#shownAt = performance.now();
    this.#queue = queue;
    clearTimeout(this.#timer);
    const remaining = this.#shownAt + (queue.length > 1 ? HURRIED_TIME : PASSING_TIME) - performance.now();
    if (queue.length) this.#timer = setTimeout(() => this.withdraw(queue[0]), remaining);
  }

  /**
   * Shows a notice of the model.
   * @param {string} key
   * @param {string} [label] of a device
   */
  report(key, label) {
    if (label) return this.update(key, t(key, { label }));
    if (!SPOKEN_ONLY.test(key)) return void this.pass(t(key), key === "screenAudioWithheld");
    if (byId("meeting").hidden) return; // the join may still mute the user
    const line = appendNotice(t(key), "quiet");
    setTimeout(() => line.remove(), PASSING_TIME);
  }

  /** @param {string[]} texts followed by those from before the meeting was seen */
  welcome(...texts) {
    const early = this.#early.splice(0).filter(Boolean);
    this.pass([...texts, early.shift()].join(" ").trim(), early.length > 0);
    for (const text of early) this.pass(text, true);
  }

  /**
   * @param {import("./state/model/connection.js").Connection} connection
   * @param {"soundBlocked" | "audioElsewhere" | ""} silence why no audio plays
   * @param {boolean} moving to another room, which is no fault
   */
  drawConnection({ waiting, phase }, silence, moving) {
    const key = waiting ? "readmitting" : phase === "reconnecting" && !moving ? "reconnecting" : silence;
    showCard(byId("banner"), key && t(key), levelOf([key]));
    byId("sound").hidden = !key || key !== silence;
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
