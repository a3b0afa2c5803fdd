// @ts-check
// The end of the council's dialogs. Closing one keeps its draft, which the card and the board then mention.
import { t } from "../../../../web/page/i18n.js";
import { unsavedChanges } from "../../../../web/page/ui/drafts.js";
import { h } from "../../../../web/page/ui/elements.js";
import { button, submitButton } from "../../../../web/page/ui/widgets.js";

/**
 * @param {import("../../state/council/council.js").Council} council
 * @param {import("../../../../web/page/state/drafts.js").Form} form
 * @param {import("../../../../web/page/state/feedback.js").Feedback} feedback
 * @param {string} id of the submit button
 * @param {() => void} close
 */
export const formButtons = (council, form, feedback, id, close) => h("div", { class: "row end", "data-focus-fallback": id },
  unsavedChanges(council, form),
  button(t("close"), { key: "close" }, close),
  submitButton(feedback, t("saveChanges"), { key: "save", id, class: "primary" }));
