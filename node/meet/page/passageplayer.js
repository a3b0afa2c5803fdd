// @ts-check
// Plays passages of a transcript from the meeting's recordings.
import { element } from "../../web/page/dom.js";
import { failure, t } from "../../web/page/i18n.js";
import { locate } from "./state/timeline.js";

/** @import { Item, Transcript } from "./state/timeline.js" */
/** @import { Feedback } from "./widgets.js" */

/** In seconds before and after a passage, because its times are estimates. */
const MARGIN = 0.25;

/**
 * @typedef {object} Files
 * @property {import("./client/api.js").MeetingClient} client
 * @property {(path: string) => Promise<string>} source returns a URL that a media element can load
 */

export class PassagePlayer {
  #audio = element("audio");
  #transcript;
  #feedback;
  #files;
  /** @type {Item[]} */
  #recordings = [];
  /** @type {Map<Item, Promise<string>>} */
  #sources = new Map();
  /** @type {{control: HTMLElement, end: number} | undefined} end is in seconds into the recording */
  #playing;

  /**
   * @param {Transcript} transcript
   * @param {Feedback} feedback
   * @param {Files} files
   */
  constructor(transcript, feedback, files) {
    this.#files = files;
    this.#transcript = transcript;
    this.#feedback = feedback;
    this.#audio.addEventListener("timeupdate", () => {
      if (this.#playing && this.#audio.currentTime >= this.#playing.end) this.stop();
    });
    this.#audio.addEventListener("ended", () => this.stop());
    this.#audio.addEventListener("error", () => this.#fail(t("playbackFailed")));
  }

  /** Lists the recordings. Until then, no passage can be played. */
  async load() {
    /** @type {{items: Item[]}} */
    const files = await this.#files.client.request("GET", "/files");
    this.#recordings = files.items.filter(({ kind, state }) => kind === "recording" && state === "ready");
  }

  /** @param {{start: number, end: number}} passage */
  has(passage) { return Boolean(locate(this.#transcript, passage, this.#recordings)); }

  /**
   * Plays a passage, or stops if the same control has started it.
   * @param {{start: number, end: number}} passage
   * @param {HTMLElement} control is shown as pressed meanwhile
   */
  async toggle(passage, control) {
    const found = locate(this.#transcript, passage, this.#recordings), stops = this.#playing?.control === control;
    this.stop();
    if (stops || !found) return;
    const playing = { control, end: Infinity }, audio = this.#audio;
    this.#playing = playing;
    control.ariaPressed = "true";
    this.#feedback.error("");
    try {
      const src = await this.#sourceOf(found.recording);
      if (this.#playing !== playing) return;
      if (audio.getAttribute("src") !== src || audio.error) audio.src = src;
      audio.currentTime = Math.max(0, found.start - MARGIN);
      playing.end = found.end + MARGIN;
      await audio.play();
    } catch (err) {
      if (this.#playing === playing) this.#fail(err instanceof DOMException ? t("playbackFailed") : failure(err));
    }
  }

  /** @param {Item} recording */
  #sourceOf(recording) {
    const source = this.#sources.get(recording) ?? this.#files.source(recording.formats?.[0].url ?? "");
    this.#sources.set(recording, source);
    return source;
  }

  /** @param {string} message */
  #fail(message) {
    this.close(); // the next attempt may need another node
    this.#feedback.error(message);
  }

  stop() {
    this.#audio.pause();
    if (this.#playing) this.#playing.control.ariaPressed = "false";
    this.#playing = undefined;
  }

  /** Stops, and forgets the files. */
  close() {
    this.stop();
    this.#audio.removeAttribute("src");
    this.#audio.load();
    this.#sources.clear();
  }
}
