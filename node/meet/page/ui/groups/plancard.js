// @ts-check
// The card on which a host prepares groups before the meeting.
import { t } from "../../../../web/page/i18n.js";
import { h } from "../../../../web/page/ui/elements.js";
import { focus } from "../../../../web/page/ui/render.js";
import {
  actionForm, box, button, choice, feedbackArea, field, heading, hint, submitButton,
} from "../../../../web/page/ui/widgets.js";
import { editRow, removeRow } from "../../state/groups/plan.js";
import { problemList } from "../problems.js";
import { minutesInput, nameInput, returnSwitch } from "./fields.js";

/** @import { GroupPlan, Row } from "../../state/groups/plan.js" */

/** @param {number} key of a row */
const nameID = (key) => `plan-name-${key}`;

/**
 * @param {GroupPlan} plan
 * @param {boolean} withMembers only those who sign in can be recognised
 */
export function planCard(plan, withMembers) {
  const { feedback, state: { rows, choose, mayReturn, minutes, problems } } = plan;
  function add() {
    const added = plan.addGroup();
    if (added) focus(nameID(plan.state.lastKey));
  }
  return box("card stack", heading("h2", t("groups")), hint(t("groupsPlanHint")),
    actionForm(feedback, "plan-save", () => plan.save(),
      box("stack tight", rows.map((row, i) => groupRow(plan, row, i, withMembers))),
      box("row", button(t("groupsAdd"), { id: "plan-add", icon: "add", class: "small" }, add)),
      choice({
        type: "checkbox", role: "switch", checked: choose,
        onchange: ({ target }) => plan.set({ choose: target.checked }),
      }, t("groups_choose"), ""),
      !choose && returnSwitch("plan-return", mayReturn, (on) => plan.set({ mayReturn: on })),
      field(t("groupsMinutes"), minutesInput({
        id: "plan-minutes", value: minutes, oninput: ({ target }) => plan.set({ minutes: target.value }),
      })),
      feedbackArea(feedback),
      problemList(problems),
      box("row", submitButton(feedback, t("save"), { id: "plan-save", class: "tonal" }))));
}

/**
 * @param {GroupPlan} plan
 * @param {Row} row
 * @param {number} index
 * @param {boolean} withMembers
 */
function groupRow(plan, { key, name, members }, index, withMembers) {
  /** @param {"name" | "members"} property */
  const edit = (property) => (/** @type {{target: HTMLInputElement}} */ { target }) =>
    plan.update(editRow, key, { [property]: target.value });
  return h("div", { key, class: "part stack tight", "data-focus-fallback": "plan-add" },
    box("field", box("row",
      nameInput(index, { id: nameID(key), value: name, oninput: edit("name") }),
      button("", { icon: "trash", class: "plain caution", "aria-label": t("actionOn", { action: t("delete"), name }) },
        () => plan.update(removeRow, key)))),
    withMembers && h("textarea", {
      rows: 2, placeholder: t("groupsMembers"), "aria-label": t("groupsMembers"),
      value: members, oninput: edit("members"),
    }));
}
