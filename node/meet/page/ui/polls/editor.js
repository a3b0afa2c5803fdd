// @ts-check
// The dialog in which a host writes a poll or a vote.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { openDialog } from "../../../../web/page/ui/dialogs.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionForm, box, button, choice, feedbackArea, field, submitButton } from "../../../../web/page/ui/widgets.js";
import { Draft, QUESTION_LIMIT } from "../../state/polls/draft.js";

const KINDS = /** @type {const} */ (["quick", "roll_call", "secret"]);

/**
 * @param {import("../../state/polls/agenda.js").Agenda} agenda
 * @param {import("../../state/polls/results.js").Poll} [poll] to change
 */
export function editPoll(agenda, poll) {
  const draft = new Draft(poll), feedback = new Feedback();
  async function save() {
    const { request } = draft;
    if (!request) return feedback.error(t("pollChoicesInvalid"));
    await agenda.save(request);
    dialog.close();
  }
  const dialog = openDialog(t(poll ? "pollEdit" : "pollNew"), ({ close }) => actionForm(feedback, "poll-save", save,
    draftFields(draft),
    feedbackArea(feedback),
    box("row end",
      button(t("cancel"), {}, close),
      submitButton(feedback, t("pollSave"), { id: "poll-save", class: "primary" }))));
}

/** @param {Draft} draft */
function draftFields(draft) {
  const { kind, question, choices } = draft.state;
  return [
    field(t("pollQuestion"), h("input", {
      id: "poll-question", required: true, maxlength: QUESTION_LIMIT, autocomplete: "off", value: question,
      oninput: ({ target }) => draft.set({ question: target.value }),
    })),
    h("fieldset", {}, h("legend", {}, t("pollKind")), box("choices", KINDS.map((value) => choice({
      type: "radio", name: "kind", value, checked: value === kind, onchange: () => draft.set({ kind: value }),
    }, t(`poll_${value}`), t(`poll_${value}_hint`))))),
    kind === "quick" && field(t("pollChoices"), h("textarea", {
      id: "poll-choices", rows: 4, value: choices, oninput: ({ target }) => draft.set({ choices: target.value }),
    })),
  ];
}
