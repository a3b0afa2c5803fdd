// @ts-check
// The participant list's action that changes a name, and its dialog.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { openDialog } from "../../../../web/page/ui/dialogs.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionForm, box, button, feedbackArea, field, hint, submitButton } from "../../../../web/page/ui/widgets.js";
import { NAME_LIMIT, namingOffer } from "../../state/naming.js";

/** @import { Participant } from "../../../../web/page/client/extension.js" */
/** @import { Naming } from "../../state/naming.js" */

/**
 * @param {Naming} naming
 * @param {Participant} participant
 * @returns {import("../../../../web/page/ui/extension.js").Action[]}
 */
export function namingActions(naming, participant) {
  const { call, client } = naming, offer = namingOffer(call.state.room.self, participant);
  if (!offer) return [];
  function run() {
    const dialog = client.encrypted ? explainRefusal(t(offer)) : askForName(naming, participant, t(offer));
    call.signal.addEventListener("abort", dialog.close, { signal: dialog.signal });
  }
  return [{ label: t(offer), run }];
}

/** @param {string} title */
const explainRefusal = (title) => openDialog(title, ({ close }) => [
  h("p", { id: "rename-refusal" }, t("renameEncrypted")),
  box("row end", button(t("close"), { class: "primary" }, close)),
], { "aria-describedby": "rename-refusal" });

/**
 * @param {Naming} naming
 * @param {Participant} participant
 * @param {string} title
 */
function askForName(naming, { identity, phone, shortName }, title) {
  const feedback = new Feedback();
  /** @param {Record<string, FormDataEntryValue>} fields */
  async function submit(fields) {
    const name = String(fields.name).trim();
    if (!name) return feedback.error(t("renameMissing"));
    if (name !== shortName) await (phone ? naming.nameCaller(identity, name) : naming.renameSelf(name));
    dialog.close();
  }
  const dialog = openDialog(title, ({ close }) => actionForm(feedback, "rename", submit,
    field(t(phone ? "callerName" : "name"), h("input", {
      id: "new-name", name: "name", defaultValue: shortName, maxlength: NAME_LIMIT, dir: "auto",
      autocomplete: phone ? "off" : "name", "aria-describedby": "rename-hint", connect: (input) => input.select(),
    })),
    hint(t(phone ? "nameCallerHint" : "renameSelfHint"), { id: "rename-hint" }),
    feedbackArea(feedback),
    box("row end",
      button(t("cancel"), {}, close),
      submitButton(feedback, t("renameSave"), { id: "rename", class: "primary" }))));
  return dialog;
}
