// @ts-check
// Selects the page's language. The loader needs it before the page's script has arrived.
import { memory } from "./storage.js";

/** Each has a file of that name in the directory "texts". node/web/texts.go reads them too. */
export const LANGUAGES = ["en", "fr", "de", "nl"];

/**
 * Returns the first language that the page has, or English.
 * @param {readonly string[]} wanted BCP 47 tags
 */
export const firstKnown = (wanted) =>
  wanted.map((tag) => tag.toLowerCase().split("-")[0]).find((code) => LANGUAGES.includes(code)) ?? "en";

/** The user's choice precedes the browser's languages. */
export const userLanguage = () => firstKnown([memory.get("language") ?? "", ...navigator.languages]);
