// @ts-check
// A meeting's optional date and recurrence.
import { element } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { formatDate, formatDateTime } from "./format.js";
import { instantOf } from "./zones.js";
import { box, button, field, heading, hint } from "./widgets.js";

/** @typedef {{start: string, zone: string, minutes: number, repeat?: string, until?: string}} Schedule start is local to zone */

/** @param {Schedule} schedule */
export function describeSchedule({ start, zone, minutes, repeat, until }) {
  const series = repeat && t(`repeat_${repeat}`) + (until ? ` ${t("repeatUntil", { date: formatDate(`${until}T12:00`) })}` : "");
  return [`${formatDateTime(start)} (${zone})`, `${minutes}\u00a0min`, series].filter(Boolean).join(" · ");
}

/**
 * Like describeSchedule, and adds the start in the reader's zone if that differs. A copied invitation has other
 * readers.
 * @param {Schedule} schedule
 */
export function scheduleLines(schedule) {
  const instant = instantOf(schedule.start, schedule.zone);
  const differs = instant && instant !== Date.parse(schedule.start);
  const own = differs && t("inYourZone", { time: formatDateTime(new Date(instant).toISOString()) });
  return box("lines", element("span", {}, describeSchedule(schedule)), own ? element("strong", {}, own) : null);
}

/**
 * @param {import("./main.js").MeetingContext} context
 * @param {(body: object) => Promise<void>} save
 */
export function scheduleCard({ meeting, shell }, save) {
  const { start = "", zone = new Intl.DateTimeFormat().resolvedOptions().timeZone, minutes = 60, repeat = "", until = "" } = meeting.schedule ?? {};
  /** @type {(name: string, type: string, value: string, more?: object) => HTMLElement} */
  const input = (name, type, value, more) => field(t(`schedule_${name}`), element("input", { id: `schedule-${name}`, name, type, value, ...more }));
  const last = Object.assign(input("until", "date", until), { hidden: !repeat });
  const choices = element("select", { id: "schedule-repeat", name: "repeat", onchange: () => { last.hidden = !choices.value; } },
    ...["", "weekdays", "weekly", "fortnightly", "monthly"].map((value) => new Option(t(`repeat_${value || "never"}`), value, false, value === repeat)));
  const form = shell.feedback.form((fields) => save({ schedule: { ...fields, zone, minutes: Number(fields.minutes), until: fields.repeat && fields.until } }),
    box("fields", input("start", "datetime-local", start, { required: true }), input("minutes", "number", String(minutes), { min: 1, max: 1440, required: true }),
      field(t("schedule_repeat"), choices), last),
    box("row", button(t("saveDate"), { id: "save-date", className: "tonal" }),
      meeting.schedule && shell.feedback.button(t("removeDate"), { className: "plain" }, () => save({ schedule: {} }))));
  return box("card stack wide", heading("h2", t("scheduleTitle")), hint(t("scheduleHint", { zone })), form);
}
