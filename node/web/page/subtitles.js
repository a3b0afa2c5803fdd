// @ts-check
// The subtitles below the tiles, their button, and the transcript panel.
import { byId, element, setChildren } from "./dom.js";
import { clock, language, t } from "./i18n.js";
import { memory } from "./names.js";
import { RollUp } from "./rollup.js";
import { serverTime } from "./client/servertime.js";
import { put } from "./tile.js";
import { Transcript } from "./transcript.js";

/** @typedef {import("./transcript.js").Paragraph} Paragraph */

const SCROLL_INTERVAL = 250; // ms
const RECALL = 8000; // ms of earlier text that appear when the user turns subtitles on
const FOLLOW_DISTANCE = 40; // px from the end within which the panel scrolls with new text

export class Subtitles {
  shown = false;
  #transcript = new Transcript();
  #rollUp = new RollUp();
  #changed = false; // since the panel was drawn
  #running = false;
  /** @type {WeakMap<Paragraph, HTMLElement>} */
  #lines = new WeakMap();
  /** @type {WeakMap<Paragraph, HTMLElement>} */
  #entries = new WeakMap();

  /** @param {AbortSignal} signal aborts when the call ends */
  constructor(signal) {
    const size = /** @type {HTMLSelectElement} */ (byId("subtitles-size"));
    size.value = memory.get("subtitles-size") ?? "medium";
    byId("subtitles").dataset.size = size.value;
    size.addEventListener("change", () => {
      byId("subtitles").dataset.size = size.value;
      memory.set("subtitles-size", size.value);
    }, { signal });
    const timer = setInterval(() => (this.shown ? this.#drawLines() : this.#rollUp.skipTo(Date.now() - RECALL)), SCROLL_INTERVAL);
    signal.addEventListener("abort", () => {
      clearInterval(timer);
      byId("subtitles").hidden = true;
      for (const id of ["subtitles-lines", "transcript-log"]) byId(id).replaceChildren();
    });
  }

  /**
   * @param {{identity: string, name: string}} speaker
   * @param {import("./transcript.js").Segment[]} segments
   */
  add(speaker, segments) {
    for (const segment of segments) {
      this.#transcript.add(speaker, segment, Date.now());
      this.#rollUp.add(speaker, segment, Date.now());
    }
    this.#changed = true;
  }

  /**
   * @param {import("./transcript.js").Status} status
   * @param {boolean} canStart whether the user can start a transcription
   */
  draw({ state }, canStart) {
    const running = state !== "stopped", hasText = this.#transcript.paragraphs.length > 0;
    if (this.#running && !running) this.shown = false;
    this.#running = running;
    // An external agent sends text, but no status.
    byId("subtitles-toggle").hidden = !(running || hasText || canStart);
    byId("subtitles-toggle").ariaPressed = String(this.shown);
    byId("transcript-toggle").hidden = !(running || hasText);
    byId("transcript-empty").hidden = hasText;
    byId("subtitles").hidden = !this.shown;
    if (this.shown) this.#drawLines();
    if (this.#changed && !byId("transcript").hidden) this.#drawPanel();
  }

  #drawLines() {
    const box = byId("subtitles-lines");
    box.dataset.hint = this.#transcript.paragraphs.length ? "" : t("subtitlesWaiting");
    const fill = () => setChildren(box, this.#rollUp.paragraphs.map((paragraph) => {
      const line = this.#lines.get(paragraph) ?? element("p", {}, element("b", {}, paragraph.name), " ", body(paragraph));
      this.#lines.set(paragraph, line);
      put(line.lastElementChild, paragraph.text);
      return line;
    }), box);
    fill();
    const lineHeight = parseFloat(getComputedStyle(box).lineHeight);
    const rows = (/** @type {Element} */ e) => Math.max(2, Math.floor((e.clientHeight + 2) / lineHeight)); // heights are rounded
    this.#rollUp.advance([...box.children].map((p) => rows(p) - 1), rows(box), Date.now());
    fill();
    box.scrollTop = this.#rollUp.offset * lineHeight;
  }

  #drawPanel() {
    const log = byId("transcript-log"), follows = log.scrollHeight - log.scrollTop - log.clientHeight < FOLLOW_DISTANCE;
    this.#changed = false;
    setChildren(log, this.#transcript.paragraphs.map((paragraph) => {
      const entry = this.#entries.get(paragraph) ?? element("div", {}, heading(paragraph), body(paragraph));
      this.#entries.set(paragraph, entry);
      grow(/** @type {Element} */ (entry.lastElementChild), paragraph.text);
      return entry;
    }), log);
    if (follows) log.scrollTop = log.scrollHeight;
  }
}

/** @param {Paragraph} paragraph */
function heading({ name, started }) {
  const date = new Date(serverTime(started));
  const time = element("time", { dateTime: date.toISOString() }, clock(date));
  return element("p", { className: "from" }, element("bdi", {}, name), " ", time);
}

/** @param {Paragraph} paragraph */
function body(paragraph) {
  return element("span", { className: "body", dir: "auto", lang: paragraph.language || language });
}

/**
 * Sets a text by appending to it if possible, so that screen readers announce only the new words.
 * @param {Element} target
 * @param {string} text
 */
function grow(target, text) {
  const before = target.textContent ?? "";
  if (!text.startsWith(before)) target.textContent = text;
  else if (text !== before) target.append(text.slice(before.length));
}
