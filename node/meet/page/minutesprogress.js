// @ts-check
// How far the language model is with minutes.
import { element } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { put } from "../../web/page/tile.js";
import { box, hint } from "./widgets.js";

/** @import { Item } from "./state/timeline.js" */

/**
 * @typedef {object} Progress
 * @property {"notes" | "reconciliation" | "summary"} stage
 * @property {number} part of the transcript, from 1
 * @property {number} parts an estimate
 * @property {number} words
 * @property {boolean} waiting for the start of an answer
 */

/** Changes in place, so that its card keeps the focus. */
export class MinutesProgress {
  #id;
  // Screen readers announce only the stage. The word count changes every few seconds.
  #stage = element("p", { role: "status" });
  #bar = element("progress", { ariaLabel: t("minutesProgress") });
  #activity = hint("");
  root = box("minutes-progress stack tight", this.#stage, this.#bar, this.#activity);

  /** @param {string} id of the original minutes */
  constructor(id) {
    this.#id = id;
    Object.assign(this.#bar.style, { width: "100%", accentColor: "var(--accent)" });
  }

  /** @param {(Item & {progress?: Progress})[]} items all of the meeting */
  update(items) {
    const progress = items.find((item) => item.progress && (item.original ?? item.id) === this.#id)?.progress;
    // Queued minutes have no progress, and neither have those that an earlier release writes.
    this.root.hidden = !progress;
    if (!progress) return;
    const { stage, part, parts, words, waiting } = progress;
    // The later stages count as one more part, and the current part as half done.
    this.#bar.value = ((stage === "notes" ? part : parts + 1) - 0.5) / (parts + 1);
    put(this.#stage, t(`minutesStage_${stage}`, { part, parts }));
    put(this.#activity, waiting ? t("minutesWaiting") : t("minutesWords", { n: words }));
  }
}
