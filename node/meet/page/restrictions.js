// @ts-check
// Tells hosts who is kept out of the meeting, and for how long.
import { t } from "../../web/page/i18n.js";

/**
 * @param {import("./incall.js").State} state
 * @returns {string} empty if there is no restriction
 */
export function describeRestrictions({ locked, screening, waiting, removed = [] }) {
  const anyoneOut = removed.length > 0 || waiting.some(({ held }) => held);
  const keys = [locked && "restrictionLock", anyoneOut && "restrictionOut", screening && !locked && "restrictionLink"];
  const sentences = keys.flatMap((key) => (key ? [t(key)] : []));
  return sentences.length > 0 ? [...sentences, t("restrictionEnd")].join(" ") : "";
}
