// @ts-check
// The dialog that the editors of transcripts and minutes share. Closing it keeps the corrections.
import { t } from "../../../web/page/i18n.js";
import { isChanged } from "../../../web/page/state/drafts.js";
import { Feedback } from "../../../web/page/state/feedback.js";
import { openDialog } from "../../../web/page/ui/dialogs.js";
import { draftNotice, unsavedChanges } from "../../../web/page/ui/drafts.js";
import { actionForm, box, button, feedbackArea, hint, submitButton } from "../../../web/page/ui/widgets.js";
import { closeEditor, openEditor, saveCorrections } from "../state/documenteditor.js";
import { describeConflict } from "../state/transcripteditor.js";
import { describeMinutesConflict, minutesFields } from "./minuteseditor.js";
import { transcriptFields } from "./transcripteditor.js";

/** @typedef {{loop: import("../state/recordings.js").RecordingsLoop, feedback: Feedback}} EditorView */

/**
 * @param {import("./recordings.js").HostView} host
 * @param {import("../state/editions.js").Editions} editions
 */
export async function editDocument({ loop, context }, editions) {
  const { id, kind } = editions.original, feedback = new Feedback(), view = { loop, feedback };
  const isOpen = () => loop.state.editor?.original.id === id;
  await loop.perform(openEditor, editions);
  if (!isOpen() || context.signal.aborted) return;

  /** @param {import("../state/documenteditor.js").Editor} editor */
  function form(editor) {
    const changed = isChanged(loop.state, editor.form);
    const conflict = editor.kind === "minutes" ? describeMinutesConflict : describeConflict;
    async function save() {
      await loop.perform(saveCorrections);
      if (changed) context.feedback.confirm(t("changesSaved"));
    }
    return actionForm(feedback, "save-changes", save,
      editor.kind === "minutes" ? minutesFields(loop, editor) : transcriptFields(view),
      box("editor-actions",
        draftNotice(loop, editor.form, { conflict }),
        feedbackArea(feedback),
        box("row end",
          unsavedChanges(loop, editor.form) || hint(t("originalKept")),
          button(t("close"), { id: "close-editor" }, () => dialog.close()),
          submitButton(feedback, t("saveChanges"), { id: "save-changes", class: "primary" }))));
  }

  const dialog = openDialog(t(`edit_${kind}`), () => isOpen() && loop.state.editor && form(loop.state.editor), {
    class: "sheet editor", "data-focus-fallback": "close-editor",
    sync: (element) => isOpen() || element.close(),
    // In a long transcript, the button is hundreds of tab stops away.
    onkeydown(event) {
      if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) event.target.form?.requestSubmit();
    },
  });
  dialog.signal.addEventListener("abort", () => isOpen() && loop.update(closeEditor));
}
