// @ts-check
// A meeting's optional date and recurrence, and the fields that change them.
import { t } from "../../../web/page/i18n.js";
import { h, memo } from "../../../web/page/ui/elements.js";
import { box, field, icon, select } from "../../../web/page/ui/widgets.js";
import { describeLocalStart, describeSchedule } from "../state/schedule.js";
import { zoneLabel, zonesByArea } from "../state/zones.js";

/** @import { Controls } from "../../../web/page/ui/drafts.js" */

const RECURRENCES = ["", "weekdays", "weekly", "fortnightly", "monthly"];

/** The props of a duration's input, with the server's limit. */
export const MINUTES_INPUT = { type: "number", min: 1, max: 1440, required: true };

/** @type {Map<string, string[]> | undefined} is read when a form first needs it */
let areas;

/** @param {import("../client/api.js").Meeting} meeting */
export function scheduleLines(meeting) {
  const localStart = describeLocalStart(meeting.next);
  return meeting.schedule && box("dial-in", icon("clock"),
    box("lines", h("span", {}, describeSchedule(meeting)), localStart && h("strong", {}, localStart)));
}

/** @param {Controls} controls */
function zoneSelect(controls) {
  areas ??= zonesByArea();
  const { zone } = controls.values, listed = areas.get(zone.split("/")[0])?.includes(zone) || zone === "UTC";
  /** @param {string} value */
  const option = (value) => h("option", { key: value, value }, zoneLabel(value));
  return h("select", { id: "schedule-zone", ...controls.select("zone") },
    !listed && option(zone), // browsers disagree on the names of some zones
    option("UTC"),
    [...areas].map(([area, zones]) => memo(area, [], () => h("optgroup", { label: area }, zones.map(option)))));
}

/**
 * @param {Controls} controls with the fields of fieldsOfSchedule
 * @param {{startLabel: string, detailed: boolean}} options without a date, only the start needs to be shown
 */
export function scheduleFields(controls, { startLabel, detailed }) {
  const { start, repeat } = controls.values;
  /** @type {(name: string, props: import("../../../web/page/ui/elements.js").Props) => ReturnType<typeof h>} */
  const input = (name, props) => h("input", { id: `schedule-${name}`, ...props, ...controls.text(name) });
  const recurrences = RECURRENCES.map((value) => ({ value, label: t(`repeat_${value || "never"}`) }));
  return box("fields",
    field(startLabel, input("start", { type: "datetime-local", required: detailed && Boolean(repeat) })),
    detailed && [
      field(t("schedule_minutes"), input("minutes", MINUTES_INPUT)),
      field(t("schedule_zone"), zoneSelect(controls)),
      field(t("schedule_repeat"), select({ id: "schedule-repeat", ...controls.select("repeat") }, recurrences)),
      repeat && field(t("schedule_until"), input("until", { type: "date", min: start.split("T")[0] })),
    ]);
}
