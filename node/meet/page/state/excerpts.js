// @ts-check
// The passages of the transcript that the user has opened beside entries of minutes.
import { failure, t } from "../../../web/page/i18n.js";
import { Store } from "../../../web/page/state/store.js";
import { codeOf } from "../client/api.js";
import { excerpt } from "./evidence.js";

/**
 * @typedef {{status: "loading"} | {status: "failed", reason: string} |
 *   {status: "loaded", language?: string} & ReturnType<typeof excerpt>} Excerpt
 */

/**
 * @typedef {object} State
 * @property {Map<string, Excerpt>} open by the key of their entry
 */

/** @extends {Store<State>} */
export class Excerpts extends Store {
  #load;

  /** @param {() => Promise<import("./timeline.js").Transcript>} load rejects with "not_found" if it was deleted */
  constructor(load) {
    super({ open: new Map() });
    this.#load = load;
  }

  /**
   * @param {string} key
   * @param {import("./evidence.js").Span} span
   */
  async toggle(key, span) {
    if (this.state.open.has(key)) return this.set({ open: new Map([...this.state.open].filter(([k]) => k !== key)) });
    /** @type {Excerpt} */
    const loading = { status: "loading" };
    this.#put(key, loading);
    const loaded = await this.#read(span);
    if (this.state.open.get(key) === loading) this.#put(key, loaded);
  }

  /**
   * @param {string} key
   * @param {Excerpt} shown
   */
  #put(key, shown) { this.set({ open: new Map(this.state.open).set(key, shown) }); }

  /**
   * @param {import("./evidence.js").Span} span
   * @returns {Promise<Excerpt>}
   */
  async #read(span) {
    try {
      const { segments, language } = await this.#load();
      return { status: "loaded", language, ...excerpt(segments ?? [], span) };
    } catch (err) {
      if (codeOf(err) === "not_found") return { status: "failed", reason: t("transcriptDeleted") };
      return { status: "failed", reason: `${t("transcriptNotLoaded")} ${failure(err)}` };
    }
  }
}
