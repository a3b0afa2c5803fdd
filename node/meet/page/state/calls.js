// @ts-check
// Arranges a meeting's files by call, with the links that share them.
import { editionsOf } from "./editions.js";
import { callKey, groupByCall } from "./timeline.js";

/** @import { Editions } from "./editions.js" */
/** @import { Item } from "./timeline.js" */

/**
 * @typedef {{id: string, path: string, items: string[]}} Share
 * @typedef {{share?: Share, shared: Item[], offered: Item[]}} Offer a link or none, and what it has and could have
 * @typedef {{key: string, started: string, offers: Offer[], recordings: Editions[], texts: Editions[]}} Call
 */

/**
 * @param {Item[]} items of the meeting
 * @param {Share[]} shares
 * @returns {Call[]} the newest first
 */
export function callsOf(items, shares) {
  return groupByCall(items.filter((item) => !item.edition)).map((originals) => {
    // An edition belongs to the call of its original, whenever it was made.
    const editions = items.filter(({ original }) => originals.some(({ id }) => id === original));
    /** @param {Item["kind"]} kind */
    const ofKind = (kind) => originals.filter((item) => item.kind === kind).map((item) => editionsOf(item, items));
    return {
      key: callKey(originals), started: originals[0].started, offers: offersOf([...originals, ...editions], shares),
      recordings: ofKind("recording"), texts: [...ofKind("minutes"), ...ofKind("transcript")],
    };
  });
}

/**
 * Returns the links to the files of a call, or an offer of a new link. Only finished recordings and approved documents
 * are offered.
 * @param {Item[]} items of the call
 * @param {Share[]} shares of the meeting
 * @returns {Offer[]}
 */
function offersOf(items, shares) {
  const ready = items.filter(({ kind, state, edition }) =>
    state === "ready" && (kind === "recording" || edition === "approved"));
  const links = shares.map((share) => ({
    share, shared: items.filter(({ id }) => share.items.includes(id)),
    offered: ready.filter(({ id }) => !share.items.includes(id)),
  })).filter(({ shared }) => shared.length);
  return links.length || !ready.length ? links : [{ shared: [], offered: ready }];
}
