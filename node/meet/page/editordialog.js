// @ts-check
// The dialog that the editors of transcripts and minutes share.
import { element } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { box, button, confirmed, hint, openDialog } from "./widgets.js";

/** @typedef {(correction: object) => Promise<unknown>} Save */

/**
 * @param {string} value
 * @param {Partial<HTMLTextAreaElement>} properties
 */
export const textArea = (value, properties) =>
  element("textarea", { value, dir: "auto", rows: Math.min(12, 1 + Math.floor(value.length / 70)), ...properties });

/**
 * @param {string} title
 * @param {import("./widgets.js").Feedback} feedback
 * @param {() => Promise<unknown>} save the dialog stays open if it fails
 * @param {Node[]} fields
 */
export function openEditor(title, feedback, save, ...fields) {
  let changed = false;
  const cancel = async () => {
    if (!changed || await confirmed(t("discardChanges"), t("deleteFileConsequence"), t("discard"))) dialog.close();
  };
  const form = feedback.form(() => save().then(() => dialog.close()), ...fields,
    box("editor-actions", feedback.root, box("row end", hint(t("originalKept")), button(t("cancel"), {}, cancel),
      button(t("saveChanges"), { id: "save-changes", className: "primary" }))));
  form.addEventListener("input", () => { changed = true; });
  // In a long transcript, the button is hundreds of tab stops away.
  form.addEventListener("keydown", (event) => {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) form.requestSubmit();
  });
  const dialog = openDialog(title, form);
  dialog.classList.add("editor");
  dialog.addEventListener("cancel", (event) => {
    event.preventDefault();
    cancel();
  });
  return dialog;
}
