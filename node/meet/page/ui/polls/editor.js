// @ts-check
// The dialog in which a host writes a poll or a vote. Closing it keeps the draft, which the agenda then mentions.
import { t } from "../../../../web/page/i18n.js";
import { isChanged, valuesOf } from "../../../../web/page/state/drafts.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { openDialog } from "../../../../web/page/ui/dialogs.js";
import { bindForm, draftNotice, unsavedChanges } from "../../../../web/page/ui/drafts.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionForm, box, button, choice, feedbackArea, field, submitButton } from "../../../../web/page/ui/widgets.js";
import { QUESTION_LIMIT, changePoll, createPoll, editorForm, hasValidChoices } from "../../state/polls/draft.js";
import { randomText } from "../../state/random.js";

const KINDS = ["quick", "roll_call", "secret"];

/**
 * @param {string} name of a field
 * @param {string} value
 */
export function describeField(name, value) {
  if (name === "kind") return t("actionOn", { action: t("pollKind"), name: t(`poll_${value}`) });
  const label = t(name === "question" ? "pollQuestion" : "pollChoices");
  return t("actionOn", { action: label, name: value.replaceAll("\n", " / ") });
}

/**
 * @param {import("./context.js").AgendaLoop} loop
 * @param {import("../../state/polls/results.js").Poll} [poll] to change
 * @param {string} [reason] why it opens, if the user has asked for something else
 */
export function editPoll(loop, poll, reason = "") {
  const feedback = new Feedback(), id = randomText();
  async function save() {
    const form = editorForm(loop.state, poll);
    if (!hasValidChoices(valuesOf(loop.state, form))) return feedback.error(t("pollChoicesInvalid"));
    if (isChanged(loop.state, form)) await (poll ? loop.perform(changePoll, poll) : loop.perform(createPoll, id));
    if (!isChanged(loop.state, form)) dialog.close(); // or else the user has typed on
  }
  const dialog = openDialog(t(poll ? "pollEdit" : "pollNew"), ({ close }) => {
    const form = editorForm(loop.state, poll);
    return h("div", { "data-focus-fallback": "poll-question" }, actionForm(feedback, "poll-save", save,
      fields(bindForm(loop, form)),
      draftNotice(loop, form, { conflict: describeField }),
      feedbackArea(feedback),
      box("row end",
        unsavedChanges(loop, form),
        button(t("close"), { id: "poll-editor-close" }, close),
        submitButton(feedback, t("pollSave"), { id: "poll-save", class: "primary" }))));
  });
  feedback.error(reason);
}

/** @param {import("../../../../web/page/ui/drafts.js").Controls} controls */
const fields = ({ values, text, radio }) => [
  field(t("pollQuestion"), h("input", {
    id: "poll-question", required: true, maxlength: QUESTION_LIMIT, autocomplete: "off", ...text("question"),
  })),
  h("fieldset", {}, h("legend", {}, t("pollKind")), box("choices", KINDS.map((kind) =>
    choice({ type: "radio", ...radio("kind", kind) }, t(`poll_${kind}`), t(`poll_${kind}_hint`))))),
  values.kind === "quick" && field(t("pollChoices"), h("textarea", { id: "poll-choices", rows: 4, ...text("choices") })),
];
