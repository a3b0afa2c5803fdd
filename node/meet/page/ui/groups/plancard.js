// @ts-check
// The card on which a host prepares groups before the meeting.
import { failure, t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { bindForm, draftNotice, unsavedChanges } from "../../../../web/page/ui/drafts.js";
import { h } from "../../../../web/page/ui/elements.js";
import { focus } from "../../../../web/page/ui/render.js";
import {
  actionButton, actionForm, box, button, choice, feedbackArea, field, heading, hint, submitButton,
} from "../../../../web/page/ui/widgets.js";
import {
  addRow, answerDoubts, editRow, planForm, removeRow, rowsOf, savePlan, startPlan,
} from "../../state/groups/plan.js";
import { problemList } from "../problems.js";
import { describeField, minutesInput, nameInput, returnSwitch } from "./fields.js";

/** @import { Row } from "../../state/groups/plan.js" */

/** @typedef {ReturnType<typeof startPlan>} Plan */

/** @param {number} index of a row */
const nameID = (index) => `plan-name-${index + 1}`;

/**
 * Starts to read the plan, and returns the card's view.
 * @param {import("../../state/context.js").MeetingContext} context
 */
export function startPlanCard(context) {
  const plan = startPlan(context), feedback = new Feedback(), withMembers = Boolean(context.session.provider);
  return () => h("div", { class: "card stack", "data-focus-fallback": "plan-save" },
    heading("h2", t("groups")), hint(t("groupsPlanHint")),
    plan.state.stored ? planFields(plan, feedback, withMembers)
      : Boolean(plan.state.readError) && h("p", { class: "alert error" }, failure(plan.state.readError)));
}

/**
 * @param {Plan} plan
 * @param {Feedback} feedback
 * @param {boolean} withMembers only those who sign in can be recognised
 */
function planFields(plan, feedback, withMembers) {
  const { state } = plan, { problems, unknown } = state, form = planForm(state), rows = rowsOf(state);
  const controls = bindForm(plan, form);
  const add = () => plan.perform(addRow).then(() => focus(nameID(rows.length)));
  const save = () => plan.perform(savePlan).then(() => feedback.confirm(t("saved")));
  /** @type {(name: string, stored: any) => string} */
  const conflict = (name, stored) => describeField(name, name === "groups" ? stored.map(describeRow) : stored);
  return actionForm(feedback, "plan-save", save,
    box("stack tight", rows.map((row, i) => groupRow(plan, row, i, withMembers))),
    box("row", actionButton(feedback, t("groupsAdd"), { id: "plan-add", icon: "add", class: "small" }, add)),
    // A plan without groups is not stored.
    rows.length > 0 && [
      choice({ type: "checkbox", role: "switch", ...controls.checkbox("choose") }, t("groups_choose"), ""),
      !controls.values.choose && returnSwitch({ id: "plan-return", ...controls.checkbox("may_return") }),
      field(t("groupsMinutes"), minutesInput({ id: "plan-minutes", ...controls.text("minutes") })),
    ],
    draftNotice(plan, form, { conflict }),
    feedbackArea(feedback, { key: "feedback" }),
    problemList(problems, state.answers, (answers) => plan.update(answerDoubts, answers)),
    unknown.length > 0 && hint(t("groupsUnknown", { addresses: unknown.join(", ") }), { id: "plan-unknown" }),
    h("div", { key: "save", class: "row" },
      submitButton(feedback, t("save"), { id: "plan-save", class: "tonal" }), unsavedChanges(plan, form)));
}

/** @param {Row} row */
const describeRow = ({ name, list }) => (list ? `${name} (${list.replaceAll("\n", ", ")})` : name);

/**
 * @param {Plan} plan
 * @param {Row} row
 * @param {number} index
 * @param {boolean} withMembers
 */
function groupRow(plan, { name, list }, index, withMembers) {
  /** @param {keyof Row} property */
  const edit = (property) => (/** @type {{target: HTMLInputElement}} */ { target }) =>
    plan.update(editRow, index, { [property]: target.value });
  return h("div", { key: index, class: "part stack tight", "data-focus-fallback": "plan-add" },
    box("field", box("row",
      nameInput(index, { id: nameID(index), value: name, oninput: edit("name") }),
      button("", { icon: "trash", class: "plain caution", "aria-label": t("actionOn", { action: t("delete"), name }) },
        () => plan.update(removeRow, index)))),
    withMembers && h("textarea", {
      rows: 2, placeholder: t("groupsMembers"), "aria-label": t("actionOn", { action: t("groupsMembers"), name }),
      value: list, oninput: edit("list"),
    }));
}
