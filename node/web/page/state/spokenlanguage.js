// @ts-check
// Tells the node which language the user speaks, while the meeting is transcribed.
import { Attribute } from "../client/messages.js";
import { language, t } from "../i18n.js";
import { emit, isDue, wakeAt } from "./effects.js";
import { capital } from "./names.js";

/** @import { CallState } from "./call.js" */

/** @typedef {{sent: string, sentAt: number}} SpokenLanguage the last request, as its session and its language */

/** ISO 639-1, for a speech server whose languages are unknown. It can detect others. */
const LANGUAGES = ["fr", "en", "de", "es", "it", "nl", "pl", "pt", "ro", "uk", "ar", "zh"];
/** In ms. A request can be lost with the connection. */
const RESEND_INTERVAL = 10_000;

/** @returns {SpokenLanguage} */
export const initialSpokenLanguage = () => ({ sent: "", sentAt: 0 });

/**
 * Returns the entries of a language menu. A speech server's own list is long, so it is sorted by name, after the
 * language of the page.
 * @param {string[]} [supported] the speech server's languages
 * @returns {{code: string, name: string}[]}
 */
export function languageMenu(supported = []) {
  const names = new Intl.DisplayNames(language, { type: "language" }), { compare } = new Intl.Collator(language);
  const entry = (/** @type {string} */ code) => ({ code, name: capital(names.of(code) ?? code) });
  const sorted = supported.map(entry)
    .sort((a, b) => Number(b.code === language) - Number(a.code === language) || compare(a.name, b.name));
  return [{ code: "", name: t("automaticLanguage") }, ...sorted.length ? sorted : LANGUAGES.map(entry)];
}

/**
 * A choice that the speech server lacks becomes automatic, but stays remembered for a server that has it.
 * @param {Readonly<CallState>} state
 */
export function spokenLanguageOf({ preferences: { spokenLanguage }, subtitles: { status: { languages } } }) {
  return (languages?.length ? languages : LANGUAGES).includes(spokenLanguage) ? spokenLanguage : "";
}

/** @param {CallState} state */
export function reconcileSpokenLanguage(state) {
  if (state.subtitles.status.state === "stopped") return;
  const { room: { self }, spokenLanguage: last } = state, spoken = spokenLanguageOf(state);
  const attributes = { [Attribute.PAGE_LANGUAGE]: language, [Attribute.SPOKEN_LANGUAGE]: spoken };
  const known = Object.entries(attributes).every(([name, value]) => (self.attributes[name] ?? "") === value);
  const request = `${self.sid} ${spoken}`;
  const waiting = !known && request === last.sent && !isDue(state, last.sentAt + RESEND_INTERVAL);
  if (known || waiting) return;
  state.spokenLanguage = { sent: request, sentAt: state.now };
  wakeAt(state, state.now + RESEND_INTERVAL);
  emit(state, { type: "attributes", attributes });
}
