// @ts-check
// The dialog in which a host corrects minutes.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { focus } from "../../../web/page/ui/render.js";
import { box, button, field, hint } from "../../../web/page/ui/widgets.js";
import { summaryOf } from "../state/evidence.js";
import { MinutesEditor, addEntry, setEntry } from "../state/minuteseditor.js";
import { openEditor, textArea } from "./editordialog.js";
import { doubtMark, doubtNotice, doubtText, excerptPanel, excerptToggle } from "./evidence.js";

/** @param {import("../state/filecard.js").FileCard} card */
export async function editMinutes(card) {
  const editor = await MinutesEditor.open(card);
  if (!card.context.signal.aborted) openEditor(t("edit_minutes"), editor, () => minutesFields(editor));
}

/** @param {MinutesEditor} editor */
function minutesFields(editor) {
  const { minutes, state } = editor;
  return [
    box("stack", doubtNotice(minutes)),
    field(t("participantsPerLine"), textArea(state.participants, (participants) => editor.set({ participants }),
      { id: "minutes-participants", rows: 3 })),
    field(t("minutesSummary"), textArea(state.summary, (summary) => editor.set({ summary }),
      { id: "minutes-summary", lang: minutes.language ?? "", required: true, rows: 6 })),
    box("stack", doubtMark(summaryOf(minutes))),
    hint(t("emptyRemoves")),
    entryList(editor, "decisions", t("minutesDecisions"), t("addDecision")),
    entryList(editor, "actions", t("minutesActions"), t("addAction")),
    entryList(editor, "superseded", t("minutesSuperseded")),
  ];
}

/**
 * @param {MinutesEditor} editor
 * @param {import("../state/minuteseditor.js").Section} section
 * @param {string} title
 * @param {string} [addLabel] omitted if the host cannot add entries
 */
function entryList(editor, section, title, addLabel) {
  const { minutes, excerpts } = editor, entries = editor.state[section];
  const rows = entries.map((entry, i) => {
    const id = `minutes-${section}-${i}`, { text, span, doubt } = entry;
    const area = textArea(text, (value) => editor.update(setEntry, section, i, value), {
      id, lang: minutes.language ?? "",
      "aria-label": `${title} ${i + 1}`, "aria-description": doubt && doubtText(entry),
    });
    return box("entry",
      box("row", area, span && excerptToggle(excerpts, id, span)),
      doubtMark(entry),
      span && excerptPanel(excerpts, id));
  });
  function add() {
    editor.update(addEntry, section);
    focus(`minutes-${section}-${entries.length}`);
  }
  return box("stack tight",
    (addLabel || rows.length > 0) && h("h3", {}, title),
    box("stack tight", rows),
    box("row", addLabel && button(addLabel, { class: "add-entry tonal small", icon: "add" }, add)));
}
