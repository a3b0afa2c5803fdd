// @ts-check
// The dialog that the editors of transcripts and minutes share.
import { t } from "../../../web/page/i18n.js";
import { confirmed, openDialog } from "../../../web/page/ui/dialogs.js";
import { h } from "../../../web/page/ui/elements.js";
import { actionForm, box, button, feedbackArea, hint, submitButton } from "../../../web/page/ui/widgets.js";

/** @import { Child, Props } from "../../../web/page/ui/elements.js" */

/**
 * @typedef {object} Editor
 * @property {import("../../../web/page/state/feedback.js").Feedback} feedback
 * @property {boolean} changed
 * @property {() => Promise<void>} save the dialog stays open if it fails
 */

/**
 * The rows are for browsers that cannot size it by its content.
 * @param {string} value
 * @param {(value: string) => void} change
 * @param {Props} props
 */
export const textArea = (value, change, props) => h("textarea", {
  value, dir: "auto", rows: Math.min(12, 1 + Math.floor(value.length / 70)),
  oninput: (event) => change(event.target.value), ...props,
});

/**
 * @param {string} title
 * @param {Editor} editor
 * @param {() => Child} fields
 */
export function openEditor(title, editor, fields) {
  const { feedback } = editor;
  async function save() {
    await editor.save();
    dialog.close();
  }
  async function cancel() {
    const agreed = !editor.changed || await confirmed(t("discardChanges"), t("deleteFileConsequence"), t("discard"));
    if (agreed) dialog.close();
  }
  const dialog = openDialog(title, () => actionForm(feedback, "save-changes", save,
    fields(),
    box("editor-actions", feedbackArea(feedback), box("row end",
      hint(t("originalKept")),
      button(t("cancel"), {}, cancel),
      submitButton(feedback, t("saveChanges"), { id: "save-changes", class: "primary" })))), {
    class: "sheet editor",
    oncancel(event) {
      event.preventDefault();
      cancel();
    },
    // In a long transcript, the button is hundreds of tab stops away.
    onkeydown(event) {
      if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) event.target.form?.requestSubmit();
    },
  });
  return dialog;
}
