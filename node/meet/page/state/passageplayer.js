// @ts-check
// Plays passages of a transcript from the meeting's recordings.
import { failure, t } from "../../../web/page/i18n.js";
import { Feedback } from "../../../web/page/state/feedback.js";
import { Store } from "../../../web/page/state/store.js";
import { ApiError } from "../client/api.js";
import { sourceOf } from "../client/files.js";
import { locate } from "./timeline.js";

/** @import { Item, Transcript } from "./timeline.js" */

/**
 * Resolves when the clip has ended or the signal has aborted. Its times are in seconds.
 * @typedef {(clip: {source: string, start: number, end: number}, signal: AbortSignal) => Promise<void>} PlayClip
 */

/** In seconds before and after a passage, because its times are estimates. */
const MARGIN = 0.25;

/**
 * @typedef {object} State
 * @property {string} playing the name of the control that is shown as pressed, or ""
 */

/** @extends {Store<State>} */
export class PassagePlayer extends Store {
  feedback = new Feedback();
  #context;
  #transcript;
  #recordings;
  #playClip;
  /** @type {Map<Item, Promise<string>>} */
  #sources = new Map();
  #playback = new AbortController();

  /**
   * @param {Pick<import("./filecard.js").FileContext, "client" | "signal">} context
   * @param {Transcript} transcript
   * @param {Item[]} items of the meeting
   * @param {PlayClip} playClip
   */
  constructor(context, transcript, items, playClip) {
    super({ playing: "" });
    this.#context = context;
    this.#transcript = transcript;
    this.#recordings = items.filter(({ kind, state }) => kind === "recording" && state === "ready");
    this.#playClip = playClip;
  }

  /** @param {{start: number, end: number}} passage */
  has(passage) { return Boolean(locate(this.#transcript, passage, this.#recordings)); }

  /**
   * Plays a passage, or stops if the same control has started it.
   * @param {string} control
   * @param {{start: number, end: number}} passage
   */
  async toggle(control, passage) {
    const found = locate(this.#transcript, passage, this.#recordings), stops = this.state.playing === control;
    this.stop();
    if (stops || !found) return;
    this.#playback = new AbortController();
    const { signal } = this.#playback;
    this.set({ playing: control });
    this.feedback.error("");
    try {
      const clip = { start: Math.max(0, found.start - MARGIN), end: found.end + MARGIN };
      const source = await this.#sourceOf(found.recording);
      if (!signal.aborted) await this.#playClip({ source, ...clip }, signal);
    } catch (err) {
      this.#sources.clear(); // the next attempt may need another node
      if (!signal.aborted) this.feedback.error(err instanceof ApiError ? failure(err) : t("playbackFailed"));
    }
    if (!signal.aborted) this.stop();
  }

  /** @param {Item} recording */
  #sourceOf(recording) {
    const { client, signal } = this.#context;
    const source = this.#sources.get(recording) ?? sourceOf(client, recording.formats?.[0].url ?? "", signal);
    this.#sources.set(recording, source);
    return source;
  }

  stop() {
    this.#playback.abort();
    this.set({ playing: "" });
  }
}
