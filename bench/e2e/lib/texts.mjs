// The page's texts for tests, by language and key. Importing this also gives the page's modules the English ones.
import { readFileSync } from "node:fs";
import { LANGUAGES } from "../../../node/web/page/browser/language.js";
import { flatten } from "../../../node/web/page/catalogue.js";
import { use } from "../../../node/web/page/i18n.js";

/** @param {string} language */
export const sectionsOf = (language) =>
  JSON.parse(readFileSync(new URL(`../../../node/web/page/texts/${language}.json`, import.meta.url), "utf8"));

export const strings = Object.fromEntries(LANGUAGES.map((language) => [language, flatten(sectionsOf(language))]));

/** @param {string} language */
export const speak = (language) => use(language, strings[language]);

speak("en");
