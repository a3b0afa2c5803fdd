// @ts-check
// How the page names participants, their roles and their regions.
import { t } from "../i18n.js";

/** @param {string} word */
export const capital = (word) => word.charAt(0).toUpperCase() + word.slice(1);

/**
 * Returns a participant's region, or "" if the operator has not named it.
 * @param {{region: string}} participant
 */
export const placeOf = ({ region }) => (region === "default" ? "" : capital(region));

/**
 * Returns the name of a tile: that of the participant, or whose screen it is.
 * @param {string} name
 * @param {{screen?: boolean, mine?: boolean}} tile
 */
export function captionOf(name, { screen, mine }) {
  if (screen) return mine ? t("yourScreen") : t("screenOf", { name });
  return mine ? t("you", { name }) : name;
}

/**
 * Returns a participant's roles as one text, which is empty for an ordinary participant.
 * @param {{role?: string} & Partial<Record<"guest" | "suffixed" | "phone" | "external" | "interpreter", boolean>>}
 *   participant
 */
export const marksOf = ({ role, guest, suffixed, phone, external, interpreter }) => [
  role === "host" && t("markHost"), role === "cohost" && t("markCohost"),
  phone ? t("markPhone") : guest && !suffixed && t("markGuest"),
  external && t("markExternal"), interpreter && t("markInterpreter"),
].filter(Boolean).join(" · ");
