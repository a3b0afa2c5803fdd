// @ts-check
// The form with which a host opens groups during a call.
import { t } from "../../../../web/page/i18n.js";
import { h, memo } from "../../../../web/page/ui/elements.js";
import { actionForm, box, button, choice, field, hint, select, submitButton } from "../../../../web/page/ui/widgets.js";
import { GROUP_LIMIT, MAIN_ROOM, assign, groupOf, rename } from "../../state/groups/layout.js";
import { MODES, assignable, clearSeats, setCount, setMode } from "../../state/groups/planner.js";
import { minutesInput, nameInput } from "./fields.js";

/** @import { Groups, Person } from "../../state/groups/groups.js" */
/** @import { Planner } from "../../state/groups/planner.js" */

/**
 * @param {Groups} groups
 * @param {Planner} planner
 */
export function plannerForm(groups, planner) {
  const { feedback } = groups, { mode, count, minutes } = planner.state;
  return actionForm(feedback, "groups-open", () => groups.openGroups(planner),
    box("pair",
      field(t("groupsCount"), h("input", {
        id: "groups-count", type: "number", min: 1, max: GROUP_LIMIT, required: true, value: count,
        oninput: ({ target }) => planner.update(setCount, target.value),
      })),
      field(t("groupsMinutes"), minutesInput({
        id: "groups-minutes", value: minutes, oninput: ({ target }) => planner.set({ minutes: target.value }),
      }))),
    h("fieldset", {}, h("legend", {}, t("groupsMode")), box("choices", MODES.map((value) => choice({
      type: "radio", name: "mode", value, checked: value === mode, onchange: () => planner.update(setMode, value),
    }, t(`groups_${value}`), "")))),
    groupNames(planner),
    submitButton(feedback, t("groupsOpen"), { id: "groups-open", class: "primary" }),
    hint(t("groupsOpenHint")),
    mode === "random"
      && button(t("groupsShuffle"), { id: "groups-shuffle", class: "small" }, () => planner.update(clearSeats)),
    h("ul", { class: "stack tight", role: "list", "data-focus-fallback": "groups-count" },
      assignable(planner.state).map((person) => seat(planner, person))));
}

/** @param {Planner} planner */
const groupNames = (planner) => h("details", {},
  h("summary", {}, t("groupNames")),
  box("stack tight", planner.state.names.map((value, i) => nameInput(i, {
    value,
    oninput: ({ target }) => planner.update(rename, i, target.value),
    oninvalid({ target }) { target.closest("details").open = true; }, // the browser then points at the field
  }))));

/**
 * @param {Planner} planner
 * @param {Person} person
 */
function seat(planner, { id, name }) {
  const { names } = planner.state, group = groupOf(planner.state, id);
  return memo(`${id} ${name}`, [names, group], () => h("li", {}, h("label", { class: "pair" },
    h("bdi", {}, name),
    select({ value: group, onchange: ({ target }) => planner.update(assign, id, Number(target.value)) }, [
      { value: String(MAIN_ROOM), label: t("mainRoom") },
      ...names.map((label, i) => ({ value: String(i), label })),
    ]))));
}
