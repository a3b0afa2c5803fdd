// @ts-check
// Tells the node which language the user speaks, while the meeting is transcribed.
import { byId } from "./dom.js";
import { language, t } from "./i18n.js";
import { capital, memory } from "./names.js";

/** ISO 639-1. The speech server can detect others. */
const LANGUAGES = ["fr", "en", "de", "es", "it", "nl", "pl", "pt", "ro", "uk", "ar", "zh"];
const RESEND_INTERVAL = 10000; // ms; a request can be lost with the connection

/** @returns {HTMLOptionElement[]} */
export function languageOptions() {
  const names = new Intl.DisplayNames(language, { type: "language" });
  return [new Option(t("automaticLanguage"), ""), ...LANGUAGES.map((code) => new Option(capital(names.of(code) ?? code), code))];
}

export class SpokenLanguage {
  #select = /** @type {HTMLSelectElement} */ (byId("own-language"));
  #sentAt = 0;

  /**
   * @param {() => void} changed
   * @param {AbortSignal} signal aborts when the call ends
   */
  constructor(changed, signal) {
    this.#select.replaceChildren(...languageOptions());
    this.#select.value = memory.get("spoken-language") ?? "";
    this.#select.addEventListener("change", () => {
      memory.set("spoken-language", this.#select.value);
      this.#sentAt = 0;
      changed();
    }, { signal });
  }

  /** @param {{self?: {attributes: Record<string, string>}, transcription: {state: string}, send: (request: object) => void}} session */
  announce(session) {
    const attributes = { "maille.page_language": language, "maille.spoken_language": this.#select.value };
    const known = Object.entries(attributes).every(([key, value]) => (session.self?.attributes[key] ?? "") === value);
    if (known || session.transcription.state === "stopped" || Date.now() - this.#sentAt < RESEND_INTERVAL) return;
    this.#sentAt = Date.now();
    session.send({ updateMetadata: { attributes } });
  }
}
