// @ts-check
// Arranges a meeting's files by call.
import { editionsOf } from "./editions.js";
import { callKey, groupByCall } from "./timeline.js";

/** @import { Editions } from "./editions.js" */
/** @import { Item } from "./timeline.js" */

/** @typedef {{key: string, started: string, recordings: Editions[], texts: Editions[]}} Call */

/**
 * An edition belongs to the call of its original, whenever it was made.
 * @param {Item[]} items of the meeting
 * @returns {Call[]} the newest first
 */
export function callsOf(items) {
  return groupByCall(items.filter((item) => !item.edition)).map((originals) => {
    /** @param {Item["kind"]} kind */
    const ofKind = (kind) => originals.filter((item) => item.kind === kind).map((item) => editionsOf(item, items));
    return {
      key: callKey(originals), started: originals[0].started,
      recordings: ofKind("recording"), texts: [...ofKind("minutes"), ...ofKind("transcript")],
    };
  });
}

/**
 * @param {Call[]} calls
 * @param {string} id of an original transcript or set of minutes
 */
export const findText = (calls, id) => calls.flatMap(({ texts }) => texts).find(({ original }) => original.id === id);
