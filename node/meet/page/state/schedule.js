// @ts-check
// A meeting's optional date and recurrence, in words.
import { t } from "../../../web/page/i18n.js";
import { formatDate, formatDateTime } from "./format.js";
import { instantOf } from "./zones.js";

/** @import { Schedule } from "../client/api.js" */

/** @param {Schedule} schedule */
export function describeSchedule({ start, zone, minutes, repeat, until }) {
  const end = until ? ` ${t("repeatUntil", { date: formatDate(`${until}T12:00`) })}` : "";
  const series = repeat && t(`repeat_${repeat}`) + end;
  return [`${formatDateTime(start)} (${zone})`, `${minutes}\u00a0min`, series].filter(Boolean).join(" · ");
}

/**
 * @param {Schedule} schedule
 * @returns {string} "" unless the start is another time of day in the reader's zone
 */
export function describeLocalStart({ start, zone }) {
  const instant = instantOf(start, zone), differs = instant && instant !== Date.parse(start);
  return differs ? t("inYourZone", { time: formatDateTime(new Date(instant).toISOString()) }) : "";
}
