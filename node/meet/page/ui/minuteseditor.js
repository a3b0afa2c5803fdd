// @ts-check
// The fields with which a host corrects minutes.
import { t } from "../../../web/page/i18n.js";
import { bindForm } from "../../../web/page/ui/drafts.js";
import { h } from "../../../web/page/ui/elements.js";
import { focus } from "../../../web/page/ui/render.js";
import { box, button, field, hint } from "../../../web/page/ui/widgets.js";
import { summaryOf } from "../state/evidence.js";
import { addEntry, sectionOf, setEntry } from "../state/minuteseditor.js";
import { doubtMark, doubtNotice, doubtText, excerptPanel, excerptToggle } from "./evidence.js";
import { textArea } from "./textarea.js";

/** @import { MinutesEditor } from "../state/documenteditor.js" */
/** @import { RecordingsLoop } from "../state/recordings.js" */

/** @type {Record<string, string>} the keys of the fields' titles */
const TITLES = {
  participants: "minutesParticipants", summary: "minutesSummary",
  decisions: "minutesDecisions", actions: "minutesActions", superseded: "minutesSuperseded",
};

/**
 * @param {string} name of a field
 * @param {string | {text: string}[]} stored
 */
export function describeMinutesConflict(name, stored) {
  const lines = typeof stored === "string" ? stored.split("\n") : stored.map(({ text }) => text);
  return t("conflictSection", { title: t(TITLES[name]), text: lines.filter(Boolean).join(" / ") });
}

/**
 * @param {RecordingsLoop} loop
 * @param {MinutesEditor} editor
 */
export function minutesFields(loop, editor) {
  const { minutes } = editor, { values, edit } = bindForm(loop, editor.form);
  return [
    box("stack", doubtNotice(minutes)),
    field(t("participantsPerLine"), textArea(values.participants, (value) => edit("participants", value),
      { id: "minutes-participants", rows: 3 })),
    field(t("minutesSummary"), textArea(values.summary, (value) => edit("summary", value),
      { id: "minutes-summary", lang: minutes.language ?? "", required: true, rows: 6 })),
    box("stack", doubtMark(summaryOf(minutes))),
    hint(t("emptyRemoves")),
    entryList(loop, editor, "decisions", t("addDecision")),
    entryList(loop, editor, "actions", t("addAction")),
    entryList(loop, editor, "superseded"),
  ];
}

/**
 * @param {RecordingsLoop} loop
 * @param {MinutesEditor} editor
 * @param {import("../state/minuteseditor.js").Section} section
 * @param {string} [addLabel] omitted if the host cannot add entries
 */
function entryList(loop, editor, section, addLabel) {
  const { minutes, original, version, form } = editor, entries = sectionOf(loop.state, editor, section);
  const title = t(TITLES[section]), excerpts = { loop, minutes: original };
  const rows = entries.map((entry, i) => {
    const id = `minutes-${section}-${i}`, key = `${id} ${original.id} ${version}`, { text, span, doubt } = entry;
    const area = textArea(text, (value) => loop.update(setEntry, form, section, i, value), {
      id, lang: minutes.language ?? "",
      "aria-label": `${title} ${i + 1}`, "aria-description": doubt && doubtText(entry),
    });
    return box("entry",
      box("row", area, span && excerptToggle(excerpts, key, span)),
      doubtMark(entry),
      span && excerptPanel(excerpts, key));
  });
  function add() {
    loop.update(addEntry, form, section);
    focus(`minutes-${section}-${entries.length}`);
  }
  return box("stack tight",
    (addLabel || rows.length > 0) && h("h3", {}, title),
    box("stack tight", rows),
    box("row", addLabel && button(addLabel, { class: "add-entry tonal small", icon: "add" }, add)));
}
