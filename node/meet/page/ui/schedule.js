// @ts-check
// A meeting's optional date and recurrence, and the form that changes them.
import { t } from "../../../web/page/i18n.js";
import { h, memo } from "../../../web/page/ui/elements.js";
import {
  actionButton, actionForm, box, field, heading, hint, icon, select, submitButton,
} from "../../../web/page/ui/widgets.js";
import { describeLocalStart, describeSchedule } from "../state/schedule.js";

const RECURRENCES = ["", "weekdays", "weekly", "fortnightly", "monthly"];

/**
 * Formatting in another time zone is too slow for every draw.
 * @param {import("../client/api.js").Meeting} meeting
 */
export const scheduleLines = ({ schedule }) => schedule && memo("schedule", [schedule], () => {
  const localStart = describeLocalStart(schedule);
  return box("dial-in", icon("clock"),
    box("lines", h("span", {}, describeSchedule(schedule)), localStart && h("strong", {}, localStart)));
});

/**
 * @param {string} name
 * @param {import("../../../web/page/ui/elements.js").Props} props
 */
const input = (name, props) => field(t(`schedule_${name}`), h("input", { id: `schedule-${name}`, name, ...props }));

/** @param {import("../state/settings.js").Settings} settings */
export function scheduleCard(settings) {
  const { feedback } = settings.context, { meeting: { schedule }, repeat } = settings.state;
  const recurrence = select({
    id: "schedule-repeat", name: "repeat", value: repeat,
    onchange: (event) => settings.set({ repeat: event.target.value }),
  }, RECURRENCES.map((value) => ({ value, label: t(`repeat_${value || "never"}`) })));
  return box("card stack wide", heading("h2", t("scheduleTitle")), hint(t("scheduleHint", { zone: settings.zone })),
    actionForm(feedback, "save-date", (fields) => settings.saveSchedule(fields),
      // A new key resets the fields to what is stored.
      h("div", { class: "fields", key: JSON.stringify(schedule) },
        input("start", { type: "datetime-local", defaultValue: schedule?.start, required: true }),
        input("minutes", { type: "number", defaultValue: schedule?.minutes ?? 60, min: 1, max: 1440, required: true }),
        field(t("schedule_repeat"), recurrence),
        repeat && input("until", { type: "date", defaultValue: schedule?.until })),
      box("row",
        submitButton(feedback, t("saveDate"), { id: "save-date", class: "tonal" }),
        schedule && actionButton(feedback, t("removeDate"), { class: "plain", "data-focus-fallback": "save-date" },
          () => settings.removeSchedule()))));
}
