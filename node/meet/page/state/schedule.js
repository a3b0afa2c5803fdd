// @ts-check
// A meeting's optional date and recurrence, in words and as the fields of a form. The server finds the occurrences.
import { t } from "../../../web/page/i18n.js";
import { dateFormat, formatDate } from "./format.js";

/** @import { Fields } from "../../../web/page/state/drafts.js" */
/** @import { Meeting, Occurrence, Schedule } from "../client/api.js" */

const DEFAULT_MINUTES = 60;

/** @type {Intl.DateTimeFormatOptions} */
const DAY_AND_TIME = { dateStyle: "full", timeStyle: "short" };

/**
 * Returns the time that the clocks of the meeting's zone show.
 * @param {string} time with or without an offset
 */
export const wallClockOf = (time) => time.slice(0, "2027-03-22T10:00".length);

/**
 * It is formatted in UTC, because the reader's own zone may skip that time.
 * @param {string} time
 */
export const formatWallClock = (time) =>
  dateFormat({ ...DAY_AND_TIME, timeZone: "UTC" }).format(Date.parse(`${wallClockOf(time)}Z`));

/**
 * Returns the start and the end in the reader's zone.
 * @param {Occurrence} occurrence
 */
export const formatOccurrence = ({ start, end }) =>
  dateFormat(DAY_AND_TIME).formatRange(Date.parse(start), Date.parse(end));

/**
 * @param {Schedule} schedule
 * @returns {string} "" for a single meeting
 */
export function describeRecurrence({ repeat, until }) {
  if (!repeat) return "";
  return t(`repeat_${repeat}`) + (until ? ` ${t("repeatUntil", { date: formatDate(`${until}T12:00`) })}` : "");
}

/**
 * Describes the next occurrence in the meeting's own zone. A v1.4.0 node reports none, which leaves the first.
 * @param {Pick<Meeting, "schedule" | "next">} meeting
 * @returns {string} "" without a date
 */
export function describeSchedule({ schedule, next }) {
  if (!schedule) return "";
  const series = describeRecurrence(schedule);
  if (series && next === null) return `${t("seriesOver")} · ${series}`;
  const time = `${formatWallClock((next ?? schedule).start)} (${schedule.zone})`;
  const minutes = next ? (Date.parse(next.end) - Date.parse(next.start)) / 60_000 : schedule.minutes;
  const when = series && next ? t(next.moved ? "nextMoved" : "nextOccurrence", { time }) : time;
  return [when, `${minutes}\u00a0min`, series].filter(Boolean).join(" · ");
}

/**
 * @param {Occurrence | null} [occurrence]
 * @returns {string} "" unless it starts at another time in the reader's zone
 */
export function describeLocalStart(occurrence) {
  if (!occurrence) return "";
  const time = dateFormat(DAY_AND_TIME).format(Date.parse(occurrence.start));
  return time === formatWallClock(occurrence.start) ? "" : t("inYourZone", { time });
}

/**
 * Returns the values of the form's controls. Without a date, the start is empty.
 * @param {Schedule | undefined} schedule
 * @param {string} zone for a new date
 */
export const fieldsOfSchedule = (schedule, zone) => ({
  start: schedule?.start ?? "", zone: schedule?.zone ?? zone, minutes: String(schedule?.minutes ?? DEFAULT_MINUTES),
  repeat: schedule?.repeat ?? "", until: schedule?.until ?? "",
});

export const SCHEDULE_FIELDS = Object.keys(fieldsOfSchedule(undefined, ""));

/**
 * @param {Fields} fields
 * @returns {Partial<Schedule>} as the server takes it: an empty one removes the date
 */
export const scheduleOfFields = ({ start, zone, minutes, repeat, until }) =>
  (start ? { start, zone, minutes: Number(minutes), repeat, until: repeat && until } : {});
