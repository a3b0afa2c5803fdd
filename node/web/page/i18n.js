// The texts in the page's language.
import { fill } from "./catalogue.js";

export let language = "en";

export let catalogue = {};

export function use(tag, texts) {
  language = tag;
  catalogue = texts;
}

// t returns a text with values for its {places}.
export function t(key, values = {}) {
  if (catalogue[key] === undefined) throw new Error(`no string ${key}`);
  return fill(catalogue[key], values, language);
}

// number formats a number for the language, and millis a time in ms.
export const number = (n, digits) => n.toLocaleString(language, { minimumFractionDigits: digits, maximumFractionDigits: digits });
export const millis = (n) => (Number.isFinite(n) ? t("ms", { n: number(n, n < 10 ? 1 : 0) }) : "");

// fileSize formats a number of bytes.
export function fileSize(bytes) {
  const [unit, scale] = bytes >= 1e9 ? ["gigabyte", 1e9] : bytes >= 1e6 ? ["megabyte", 1e6] : ["kilobyte", 1e3];
  return (Math.max(bytes, 1e3) / scale).toLocaleString(language, { style: "unit", unit, maximumSignificantDigits: 3 });
}

// clock formats a time of day, in the browser's variant of the language.
export function clock(date) {
  const locale = navigator.languages.find((tag) => tag.startsWith(language)) ?? language;
  return (clocks[locale] ??= new Intl.DateTimeFormat(locale, { timeStyle: "short" })).format(date);
}

const clocks = {}; // by locale; creating one takes far longer than using it

// failure returns the text for an error. Messages of the server and the browser are in English, and go to the console.
export function failure(err) {
  const { kind, text = "" } = err;
  if (kind === "left") return catalogue[`left${text}`] || t("leftOther", { text });
  if (kind === "token") return t("refusedToken");
  // No firewall stands before this computer, but Firefox has no ICE candidate on a machine with only loopback.
  if (kind === "media" && ["127.0.0.1", "localhost"].includes(globalThis.location?.hostname)) return t("mediaLocal");
  if (kind && catalogue[kind]) return t(kind);
  console.error(err);
  return t(kind ? "node" : "unexpected");
}
