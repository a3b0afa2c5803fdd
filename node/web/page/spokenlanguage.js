// @ts-check
// Tells the node which language the user speaks, while the meeting is transcribed.
import { byId } from "./dom.js";
import { language, t } from "./i18n.js";
import { capital, memory } from "./names.js";

/** ISO 639-1, for a speech server whose languages are unknown. It can detect others. */
const LANGUAGES = ["fr", "en", "de", "es", "it", "nl", "pl", "pt", "ro", "uk", "ar", "zh"];
const RESEND_INTERVAL = 10000; // ms; a request can be lost with the connection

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

/** @param {string[]} [supported] */
export const languageOptions = (supported) => languageMenu(supported).map(({ code, name }) => new Option(name, code));

export class SpokenLanguage {
  #select = /** @type {HTMLSelectElement} */ (byId("own-language"));
  #sentAt = 0;
  #chosen = memory.get("spoken-language") ?? "";
  #offered = ""; // the speech server's languages in the menu

  /**
   * @param {() => void} changed
   * @param {AbortSignal} signal aborts when the call ends
   */
  constructor(changed, signal) {
    this.#offer([]);
    this.#select.addEventListener("change", () => {
      this.#chosen = this.#select.value;
      memory.set("spoken-language", this.#chosen);
      this.#sentAt = 0;
      changed();
    }, { signal });
  }

  /**
   * A choice that the menu lacks becomes automatic, but stays remembered for a server that has it.
   * @param {string[]} supported
   */
  #offer(supported) {
    this.#offered = supported.join();
    this.#select.replaceChildren(...languageOptions(supported));
    this.#select.value = this.#chosen;
    if (this.#select.selectedIndex < 0) this.#select.value = "";
    this.#sentAt = 0;
  }

  /**
   * @param {object} session
   * @param {{attributes: Record<string, string>}} [session.self]
   * @param {import("./transcript.js").Status} session.transcription
   * @param {(request: object) => void} session.send
   */
  announce(session) {
    const { state, languages = [] } = session.transcription;
    if (state === "stopped") return;
    if (languages.join() !== this.#offered) this.#offer(languages);
    const attributes = { "maille.page_language": language, "maille.spoken_language": this.#select.value };
    const known = Object.entries(attributes).every(([key, value]) => (session.self?.attributes[key] ?? "") === value);
    if (known || Date.now() - this.#sentAt < RESEND_INTERVAL) return;
    this.#sentAt = Date.now();
    session.send({ updateMetadata: { attributes } });
  }
}
