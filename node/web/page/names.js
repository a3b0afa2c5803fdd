// Names for people, nodes and tracks.
import { t } from "./i18n.js";

export const capital = (region) => region.charAt(0).toUpperCase() + region.slice(1);

// place returns the region of a participant, or "" if the operator has not named it.
export const place = ({ region }) => (region === "default" ? "" : capital(region));

// caption returns the name for a tile: the person, or whose screen it is.
export function caption(name, screen, mine) {
  if (screen) return mine ? t("yourScreen") : t("screenOf", { name });
  return mine ? t("you", { name }) : name;
}

// marks returns a participant's roles as one text, which is empty for an ordinary participant.
export function marks({ role, guest, phone, external = false, interpreter = false }) {
  const rank = { host: t("markHost"), cohost: t("markCohost") }[role];
  return [rank, phone ? t("markPhone") : guest && t("markGuest"), external && t("markExternal"),
    interpreter && t("markInterpreter")].filter(Boolean).join(" · ");
}

// memory stores the user's choices in this browser, but not in a private window.
export const memory = {
  get(key) { try { return localStorage.getItem(`maille.${key}`); } catch { return null; } },
  set(key, value) { try { localStorage.setItem(`maille.${key}`, value); } catch { /* private window */ } },
};
