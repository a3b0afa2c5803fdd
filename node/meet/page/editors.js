// @ts-check
// The dialog in which a host corrects minutes. That for a transcript is in transcripteditor.js.
import { element } from "/assets/dom.js";
import { t } from "/assets/i18n.js";
import { openEditor, textArea } from "./editordialog.js";
import { Feedback, box, button, field, hint } from "./widgets.js";

/** @import { Save } from "./editordialog.js" */
/** @import { Minutes } from "./readers.js" */

/**
 * @template {{text: string}} Entry
 * @param {string} title
 * @param {Entry[]} entries
 * @param {string} lang
 * @param {{label: string, entry: Entry}} [addition]
 */
function entryList(title, entries, lang, addition) {
  const list = box("stack tight");
  /** @param {Entry} entry */
  const add = (entry) => {
    const ariaLabel = `${title} ${list.childElementCount + 1}`;
    return { entry, area: list.appendChild(textArea(entry.text, { lang, ariaLabel })) };
  };
  const rows = entries.map(add);
  const more = addition && button(addition.label, { className: "add-entry tonal small", icon: "add" }, () => {
    rows.push(add(addition.entry));
    rows[rows.length - 1].area.focus();
  });
  return {
    root: box("stack tight", (more || rows.length > 0) && element("h3", {}, title), list, box("row", more)),
    read: () => rows.map(({ entry, area }) => ({ ...entry, text: area.value })),
  };
}

/**
 * @param {Minutes} minutes
 * @param {Save} save
 */
export function editMinutes({ language: lang = "", ...minutes }, save) {
  const participants = textArea((minutes.participants ?? []).join("\n"), { id: "minutes-participants", rows: 3 });
  const summary = textArea(minutes.summary, { id: "minutes-summary", lang, required: true, rows: 6 });
  /**
   * @param {string} title
   * @param {string} label
   * @param {string[] | null} texts
   * @param {number[]} times
   */
  const timed = (title, label, texts, times = []) => entryList(t(title),
    (texts ?? []).map((text, i) => ({ text, time: times[i] ?? 0 })), lang,
    { label: t(label), entry: { text: "", time: 0 } });
  const decisions = timed("minutesDecisions", "addDecision", minutes.decisions, minutes.decision_times);
  const actions = timed("minutesActions", "addAction", minutes.actions, minutes.action_times);
  const superseded = entryList(t("minutesSuperseded"), minutes.superseded ?? [], lang);
  openEditor(t("edit_minutes"), new Feedback(), () => save({
    summary: summary.value, participants: participants.value.split("\n"),
    decisions: decisions.read(), actions: actions.read(), superseded: superseded.read(),
  }), field(t("participantsPerLine"), participants), field(t("minutesSummary"), summary), hint(t("emptyRemoves")),
  decisions.root, actions.root, superseded.root);
}
