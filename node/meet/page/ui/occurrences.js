// @ts-check
// The part of the settings that moves, cancels and restores single occurrences of a series.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { focus } from "../../../web/page/ui/render.js";
import { box, button, field, heading, hint } from "../../../web/page/ui/widgets.js";
import { exceptionOfField, fieldOfException, keepsException, regularStart } from "../state/occurrences.js";
import { describeLocalStart, formatWallClock, wallClockOf } from "../state/schedule.js";
import { listMore, listedDates } from "../state/settings.js";
import { MINUTES_INPUT } from "./schedule.js";

/** @import { Controls } from "../../../web/page/ui/drafts.js" */
/** @import { Schedule } from "../client/api.js" */
/** @import { OccurrenceField } from "../state/occurrences.js" */
/** @import { Settings } from "../state/settings.js" */

/**
 * It leaves out the dates that the form's own schedule no longer has.
 * @param {Settings} settings
 * @param {Controls} controls
 */
export function occurrenceList(settings, controls) {
  const { meeting, occurrences, listed } = settings.state, { schedule } = meeting;
  const dates = listedDates(settings.state).filter((date) => keepsException(meeting, controls.values, date));
  return schedule && dates.length > 0 && h("div", { class: "stack tight", "data-focus-fallback": "occurrences-title" },
    heading("h3", t("occurrences"), { id: "occurrences-title" }), hint(t("occurrencesHint", { zone: schedule.zone })),
    h("ul", { id: "occurrences", role: "list" },
      dates.map((date) => occurrenceRow(controls, schedule, date, occurrences.find((other) => other.date === date)))),
    occurrences.length >= listed
      && box("row", button(t("moreOccurrences"), { id: "more-occurrences", class: "plain" }, () => settings.update(listMore))));
}

/**
 * @param {Controls} controls
 * @param {Schedule} schedule
 * @param {string} date
 * @param {import("../client/api.js").Occurrence} [stored]
 */
function occurrenceRow(controls, schedule, date, stored) {
  const /** @type {OccurrenceField} */ value = controls.values[date], exception = exceptionOfField(value);
  const regular = regularStart(schedule, date), name = formatWallClock(regular);
  /** @param {Parameters<typeof fieldOfException>[1]} changed */
  const edit = (changed) => controls.edit(date, fieldOfException(schedule, changed));
  /** @type {(id: string, label: string, changed: Parameters<typeof edit>[0], next: string) => ReturnType<typeof h>} */
  const action = (id, label, changed, next) => button(label, {
    id: `${id}-${date}`, class: "plain small", "aria-label": t("actionOn", { action: label, name }),
  }, () => {
    edit(changed);
    focus(`${next}-${date}`);
  });
  /** @type {(part: "start" | "minutes", props: object) => ReturnType<typeof h>} */
  const input = (part, props) => h("input", {
    id: `${part}-${date}`, ...props, value: value[part], oninput: (event) => edit({ ...value, [part]: event.target.value }),
  });
  const asStored = stored && !value.cancelled && wallClockOf(stored.start) === (value.start ?? regular);
  const facts = [exception && t(value.cancelled ? "occurrenceCancelled" : "occurrenceMoved"), asStored && describeLocalStart(stored)];
  return h("li", { key: date, class: "stack tight", "data-date": date },
    box("row spread",
      box("lines", h(exception ? "s" : "span", {}, name), facts.some(Boolean) && hint(facts.filter(Boolean).join(" · "))),
      box("row", exception ? action("restore", t("restoreOccurrence"), {}, "move") : [
        action("move", t("moveOccurrence"), { start: regular, minutes: schedule.minutes }, "start"),
        action("cancel", t("cancelOccurrence"), { cancelled: true }, "restore"),
      ])),
    value.start !== undefined && h("div", { class: "fields", role: "group", "aria-label": name },
      field(t("newStart"), input("start", { type: "datetime-local", required: true })),
      field(t("schedule_minutes"), input("minutes", MINUTES_INPUT))));
}
