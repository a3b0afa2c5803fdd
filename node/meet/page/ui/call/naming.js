// @ts-check
// The participant list's action that changes a name, and its dialog.
import { t } from "../../../../web/page/i18n.js";
import { discardDraft } from "../../../../web/page/state/drafts.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { openDialog } from "../../../../web/page/ui/dialogs.js";
import { bindForm, draftNotice } from "../../../../web/page/ui/drafts.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionForm, box, button, feedbackArea, field, hint, submitButton } from "../../../../web/page/ui/widgets.js";
import { NAME_LIMIT, nameForm, namingOffer, saveName, unfinishedRenames } from "../../state/naming.js";

/** @import { Participant } from "../../../../web/page/client/extension.js" */

/** @typedef {ReturnType<typeof import("../../state/naming.js").startNaming>} Naming */

/**
 * @param {Naming} naming
 * @param {Participant} participant
 * @param {boolean} encrypted
 * @returns {import("../../../../web/page/ui/extension.js").Action[]}
 */
export function namingActions(naming, participant, encrypted) {
  const offer = namingOffer(naming.state.call.room.self, participant);
  if (!offer) return [];
  const run = () => endWithCall(naming, encrypted ? explainRefusal(t(offer)) : askForName(naming, participant));
  return [{ label: t(offer), run }];
}

/**
 * Opens the dialog again that a reload has closed.
 * @param {Naming} naming
 */
export function resumeRename(naming) {
  const participant = unfinishedRenames(naming.state).at(0);
  if (participant) endWithCall(naming, askForName(naming, participant));
}

/**
 * @param {Naming} naming
 * @param {import("../../../../web/page/ui/dialogs.js").Dialog} dialog
 */
const endWithCall = (naming, { close, signal }) => naming.signal.addEventListener("abort", close, { signal });

/** @param {string} title */
const explainRefusal = (title) => openDialog(title, ({ close }) => [
  h("p", { id: "rename-refusal" }, t("renameEncrypted")),
  box("row end", button(t("close"), { class: "primary" }, close)),
], { "aria-describedby": "rename-refusal" });

/**
 * @param {Naming} naming
 * @param {Participant} participant
 */
function askForName(naming, participant) {
  const { phone } = participant, feedback = new Feedback(), form = () => nameForm(naming.state, participant);
  const dialog = openDialog(t(phone ? "nameCaller" : "renameSelf"), ({ close }) =>
    actionForm(feedback, "rename", () => naming.perform(saveName, participant).then(close),
      field(t(phone ? "callerName" : "name"), h("input", {
        id: "new-name", ...bindForm(naming, form()).text("name"), maxlength: NAME_LIMIT, dir: "auto",
        autocomplete: phone ? "off" : "name", "aria-describedby": "rename-hint", connect: (input) => input.select(),
      })),
      hint(t(phone ? "nameCallerHint" : "renameSelfHint"), { id: "rename-hint" }),
      draftNotice(naming, form(), { conflict: (_, name) => name }),
      feedbackArea(feedback),
      box("row end",
        button(t("cancel"), {}, close),
        submitButton(feedback, t("renameSave"), { id: "rename", class: "primary" }))), { "data-focus-fallback": "new-name" });
  // The loop ignores this if the end of the call has closed the dialog.
  dialog.signal.addEventListener("abort", () => naming.update(discardDraft, form()));
  return dialog;
}
