// @ts-check
// Says where a recording lacks media, and for how long.
import { language, t } from "../../../web/page/i18n.js";
import { formatDuration } from "./format.js";

/**
 * @typedef {object} Gap see Gap in node/meet/recordings
 * @property {"before" | "within" | "covered" | "scattered" | "between" | "after"} where
 * @property {number} at_s the position in the file's player
 * @property {number} duration_s
 */

/**
 * Spells out the units, so that a length is not read as a position.
 * @param {number} seconds
 */
function formatLength(seconds) {
  const total = Math.max(1, Math.round(seconds));
  const amounts = { hour: Math.floor(total / 3600), minute: Math.floor(total / 60) % 60, second: total % 60 };
  return Object.entries(amounts).filter(([, n]) => n > 0)
    .map(([unit, n]) => n.toLocaleString(language, { style: "unit", unit, unitDisplay: "long" })).join(" ");
}

/** @param {Gap} gap */
export const gapText = ({ where, at_s, duration_s }) =>
  t(`missing_${where}`, { length: formatLength(duration_s), time: formatDuration(at_s) });
