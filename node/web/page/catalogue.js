// @ts-check
// Reads a language's file in the directory "texts", and fills in its sentences.
import { loadAsset } from "./browser/assets.js";
import { showLoadFailure } from "./browser/loadfailure.js";

/**
 * @typedef {string | Partial<Record<Intl.LDMLPluralRule, string>>} Text the plural forms depend on the value of {n}
 * @typedef {Record<string, Text>} Catalogue in a key with an underscore, the suffix is often a value from the API
 */

/**
 * @param {Record<string, Catalogue>} sections of a file, which only serve its translators
 * @returns {Catalogue}
 */
export const flatten = (sections) => Object.assign({}, ...Object.values(sections));

/** In ms. A file of 20 kB arrives within this time at 20 kbit/s. */
const DOWNLOAD_TIMEOUT = 10_000;

/**
 * No screen can be drawn without its texts, so a failure is also shown to the user.
 * @param {string} language
 */
export async function download(language) {
  try {
    return await loadAsset(`texts-${language}.json`, async (url) => {
      const response = await fetch(url, { signal: AbortSignal.timeout(DOWNLOAD_TIMEOUT) });
      if (!response.ok) throw new Error(`failed to load ${url}: HTTP ${response.status}`);
      return flatten(await response.json());
    });
  } catch (err) {
    showLoadFailure();
    throw err;
  }
}

/** In French, "de" becomes "d’" before these: Odile, Hélène and Yves, but not Yann. */
const FRENCH_VOWEL = /^(?:h?[aeiouœæ]|h?y(?![aeiou]))/i;
const RIGHT_TO_LEFT = /[\p{Script=Arabic}\p{Script=Hebrew}\p{Script=Syriac}\p{Script=Thaana}\p{Script=Nko}]/u;

/**
 * @param {Text} text
 * @param {Record<string, unknown>} values for its {placeholders}
 * @param {string} language
 */
export function fill(text, values, language) {
  const n = Number(values.n), plural = typeof text !== "string";
  const sentence = plural ? text[new Intl.PluralRules(language).select(n)] ?? text.other ?? "" : text;
  if (!sentence.includes("{")) return sentence;
  return sentence.replace(/(\bde )?\{(\w+)\}/g, (_, preposition = "", name) => {
    const value = plural && name === "n" ? n.toLocaleString(language) : String(values[name] ?? "");
    const elided = preposition && language === "fr" && FRENCH_VOWEL.test(value.normalize("NFD"));
    // Without isolation, a name in Arabic would reorder the words and punctuation around it (UAX #9).
    return (elided ? "d’" : preposition) + (RIGHT_TO_LEFT.test(value) ? `\u2068${value}\u2069` : value);
  });
}
