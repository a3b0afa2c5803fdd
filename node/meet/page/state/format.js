// @ts-check
// Formats values in the page's language.
import { language, t } from "../../../web/page/i18n.js";

/** Returns the browser's regional variant of the language, which decides the order of day and month. */
const locale = () => navigator.languages.find((tag) => /^\w\w-\w\w$/.test(tag) && tag.startsWith(language)) ?? language;

/** @type {Map<string, Intl.DateTimeFormat>} creating one takes far longer than using it */
const dateFormats = new Map();

/** @param {Intl.DateTimeFormatOptions} options */
export function dateFormat(options) {
  const key = locale() + JSON.stringify(options), format = dateFormats.get(key) ?? new Intl.DateTimeFormat(locale(), options);
  dateFormats.set(key, format);
  return format;
}

/** @param {string} time RFC 3339 */
export const formatDate = (time) => dateFormat({ dateStyle: "long" }).format(new Date(time));

/** @param {string} time RFC 3339 */
export const formatDateTime = (time) => new Date(time).toLocaleString(locale(), { dateStyle: "long", timeStyle: "short" });

/**
 * @param {number} seconds
 * @returns {string} m:ss or h:mm:ss, with a minus sign for speech from before a recording
 */
export function formatDuration(seconds) {
  const total = Math.floor(Math.abs(seconds));
  const parts = [Math.floor(total / 3600), Math.floor(total / 60) % 60, total % 60].slice(total < 3600 ? 1 : 0);
  return (seconds <= -1 ? "−" : "") + parts.map((part, i) => String(part).padStart(i === 0 ? 1 : 2, "0")).join(":");
}

/** @param {{title: string, created: string}} meeting */
export const titleOf = (meeting) => meeting.title || t("untitled", { date: formatDate(meeting.created) });
