// @ts-check
// The dialog in which a host corrects minutes. That for a transcript is in transcripteditor.js.
import { element } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { openEditor, textArea } from "./editordialog.js";
import { entriesOf, summaryOf } from "./state/evidence.js";
import { doubtMark, doubtNotice, passageToggle } from "./evidenceview.js";
import { Feedback, box, button, field, hint } from "./widgets.js";

/** @import { Save } from "./editordialog.js" */
/** @import { Entry } from "./state/evidence.js" */
/** @import { LoadTranscript } from "./evidenceview.js" */
/** @import { Minutes } from "./readers.js" */

/**
 * @param {string} title
 * @param {Entry[]} entries
 * @param {{lang: string, load: LoadTranscript}} source
 * @param {string} [addLabel] omitted if the host cannot add entries
 */
function entryList(title, entries, { lang, load }, addLabel) {
  const list = box("stack tight");
  /** @param {Entry} entry */
  const add = (entry) => {
    const area = textArea(entry.text, { lang, ariaLabel: `${title} ${list.childElementCount + 1}` });
    const mark = doubtMark(entry), passage = entry.span && passageToggle(entry.span, load);
    if (mark) area.setAttribute("aria-description", mark.textContent ?? "");
    list.append(box("entry", box("row", area, passage?.toggle), mark, passage?.panel));
    return { area, time: entry.time };
  };
  const rows = entries.map(add);
  const more = addLabel && button(addLabel, { className: "add-entry tonal small", icon: "add" }, () => {
    rows.push(add({ text: "", time: 0 }));
    rows[rows.length - 1].area.focus();
  });
  return {
    root: box("stack tight", (more || rows.length > 0) && element("h3", {}, title), list, box("row", more)),
    read: () => rows.map(({ area, time }) => ({ text: area.value, time })),
  };
}

/**
 * @param {Minutes} minutes
 * @param {Save} save
 * @param {LoadTranscript} load
 */
export function editMinutes(minutes, save, load) {
  const lang = minutes.language ?? "", source = { lang, load }, entries = entriesOf(minutes);
  const participants = textArea((minutes.participants ?? []).join("\n"), { id: "minutes-participants", rows: 3 });
  const summary = textArea(minutes.summary, { id: "minutes-summary", lang, required: true, rows: 6 });
  const decisions = entryList(t("minutesDecisions"), entries.decisions, source, t("addDecision"));
  const actions = entryList(t("minutesActions"), entries.actions, source, t("addAction"));
  const superseded = entryList(t("minutesSuperseded"), entries.superseded, source);
  openEditor(t("edit_minutes"), new Feedback(), () => save({
    summary: summary.value, participants: participants.value.split("\n"),
    decisions: decisions.read(), actions: actions.read(),
    superseded: superseded.read().map((entry, i) => ({ ...minutes.superseded?.[i], ...entry })),
  }), box("stack", doubtNotice(minutes)), field(t("participantsPerLine"), participants),
  field(t("minutesSummary"), summary), box("stack", doubtMark(summaryOf(minutes))), hint(t("emptyRemoves")),
  decisions.root, actions.root, superseded.root);
}
