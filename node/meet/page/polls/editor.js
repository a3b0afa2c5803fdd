// @ts-check
// The dialog in which a host writes a poll or a vote.
import { element } from "../../../web/page/dom.js";
import { t } from "../../../web/page/i18n.js";
import { randomText } from "../state/random.js";
import { Feedback, box, button, choice, field, openDialog } from "../widgets.js";

/** As on the server: two lengths in characters, and a number of choices. */
const QUESTION_LIMIT = 300, ANSWER_LIMIT = 100, CHOICE_LIMIT = 9;

/**
 * @param {import("../incall.js").Command} command
 * @param {import("./results.js").Poll} [draft] to change
 */
export function editPoll(command, draft) {
  const feedback = new Feedback(), id = draft?.id ?? randomText();
  const question = element("input", {
    id: "poll-question", value: draft?.question ?? "", required: true, maxLength: QUESTION_LIMIT, autocomplete: "off",
  });
  const choices = element("textarea", { id: "poll-choices", rows: 4, value: draft?.choices?.join("\n") ?? "" });
  const choicesField = field(t("pollChoices"), choices);
  let kind = draft?.kind ?? "quick";
  choicesField.hidden = kind !== "quick";
  const kinds = /** @type {const} */ (["quick", "roll_call", "secret"]).map((value) => {
    const input = element("input", { type: "radio", name: "kind", value, checked: value === kind });
    input.onchange = () => {
      kind = value;
      choicesField.hidden = kind !== "quick";
    };
    return choice(input, t(`poll_${value}`), t(`poll_${value}_hint`));
  });

  async function save() {
    const lines = choices.value.split("\n").map((line) => line.trim()).filter(Boolean);
    const fit = lines.length >= 2 && lines.length <= CHOICE_LIMIT && lines.every((l) => [...l].length <= ANSWER_LIMIT);
    if (kind === "quick" && !fit) return feedback.error(t("pollChoicesInvalid"));
    await command("/polls", { id, kind, question: question.value, choices: kind === "quick" ? lines : [] });
    dialog.close();
  }
  const dialog = openDialog(t(draft ? "pollEdit" : "pollNew"), feedback.form(save,
    field(t("pollQuestion"), question),
    element("fieldset", {}, element("legend", {}, t("pollKind")), box("choices", ...kinds)),
    choicesField, feedback.root,
    box("row end", button(t("cancel"), {}, () => dialog.close()),
      button(t("pollSave"), { id: "poll-save", className: "primary" }))));
}
