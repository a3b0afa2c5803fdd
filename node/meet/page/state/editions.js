// @ts-check
// Relates a transcript or minutes to the host's corrections and to what the host has approved.

/** @import { Item } from "./timeline.js" */

/**
 * @typedef {object} Editions
 * @property {Item} original
 * @property {Item} shown the newest text
 * @property {string} version what the host has seen, for the routes that change the document
 * @property {"machine" | "edited" | "approved"} status of the newest text
 * @property {boolean} outdated a link would show an earlier text
 * @property {Item["rewrite"]} rewrite
 * @property {Item["progress"]} progress of minutes that are being written, or written again
 */

/**
 * @param {Item} original
 * @param {Item[]} items all of the meeting
 * @returns {Editions}
 */
export function editionsOf(original, items) {
  /** @param {Item["edition"]} edition */
  const find = (edition) => items.find((item) => item.original === original.id && item.edition === edition);
  const edited = find("edited"), approved = find("approved"), current = edited?.version ? edited : original;
  const progress = original.progress ?? edited?.progress;
  const common = { original, version: current.version ?? "", rewrite: edited?.rewrite, progress };
  // Versions have the same length, and increase.
  if (approved?.version && approved.version > common.version) {
    return { ...common, shown: approved, status: "approved", outdated: false };
  }
  const status = current === edited ? "edited" : original.edition ?? "machine";
  return { ...common, shown: current, status, outdated: Boolean(approved) };
}
