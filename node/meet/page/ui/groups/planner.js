// @ts-check
// The form with which a host opens groups during a call, and its screen for assigning them.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { h } from "../../../../web/page/ui/elements.js";
import {
  actionButton, actionForm, box, button, choice, feedbackArea, field, hint, submitButton,
} from "../../../../web/page/ui/widgets.js";
import {
  GROUP_LIMIT, MAIN_ROOM, accompany, assign, groupOf, partyOf, rename, separate,
} from "../../state/groups/layout.js";
import { MODES, adopt, clearSeats, setCount, setMode, unattached } from "../../state/groups/planner.js";
import { openWideDialog } from "../widedialog.js";
import { Selection, roomColumns } from "./columns.js";
import { minutesInput, nameInput, returnSwitch } from "./fields.js";

/** @import { Groups } from "../../state/groups/groups.js" */
/** @import { Planner } from "../../state/groups/planner.js" */

/**
 * @param {Groups} groups
 * @param {Planner} planner
 */
export function plannerForm(groups, planner) {
  const { feedback, state: { overview: { previous } } } = groups, { mode, count, minutes, mayReturn } = planner.state;
  /** @param {import("../../state/groups/layout.js").Plan} plan */
  const reopen = (plan) => {
    planner.update(adopt, plan);
    return groups.openGroups(planner);
  };
  return [
    previous && actionButton(feedback, t("groupsReopen"), { id: "groups-reopen", class: "tonal" },
      () => reopen(previous)),
    actionForm(feedback, "groups-open", () => groups.openGroups(planner),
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
      button(t("groupsAssign"), { id: "groups-assign", icon: "grid" }, () => assignSeats(groups, planner)),
      mode !== "choose" && returnSwitch({
        id: "groups-return", checked: mayReturn, onchange: ({ target }) => planner.set({ mayReturn: target.checked }),
      }),
      interpreterWarning(planner),
      submitButton(feedback, t("groupsOpen"), { id: "groups-open", class: "primary" }),
      hint(t("groupsOpenHint"))),
  ];
}

/** @param {Planner} planner */
function interpreterWarning(planner) {
  const names = unattached(planner.state).map(({ name }) => name).join(", ");
  return names && h("p", { class: "alert calm" }, t("groupsInterpreterAlone", { names }));
}

/**
 * @param {Groups} groups
 * @param {Planner} planner
 */
function assignSeats(groups, planner) {
  const selection = new Selection(), feedback = new Feedback();
  openWideDialog(t("groupsAssign"), "assignment", ({ close }) => {
    const { names, mode } = planner.state;
    return {
      body: [feedbackArea(feedback), interpreterWarning(planner), roomColumns(columnsOf(planner), selection)],
      footer: box("row end",
        partyButtons(planner, selection),
        names.length < GROUP_LIMIT && button(t("groupsAdd"), { id: "assignment-add", icon: "add" },
          () => planner.update(setCount, String(names.length + 1))),
        mode === "random" && button(t("groupsShuffle"), { id: "groups-shuffle" }, () => planner.update(clearSeats)),
        actionButton(feedback, t("groupsOpen"), { id: "assignment-open", class: "primary" },
          () => groups.openGroups(planner).then(close))),
    };
  });
}

/**
 * @param {Planner} planner
 * @returns {import("./columns.js").Column[]}
 */
function columnsOf(planner) {
  const { state } = planner;
  const people = state.people.map((person) => ({ ...person, party: partyOf(state, person.id).length - 1 }));
  return [t("mainRoom"), ...state.names].map((name, i) => {
    const group = MAIN_ROOM + i;
    return {
      key: String(group), name, people: people.filter(({ id }) => groupOf(state, id) === group),
      title: group === MAIN_ROOM ? undefined
        : nameInput(group, { value: name, oninput: ({ target }) => planner.update(rename, group, target.value) }),
      receive: (ids) => planner.update(assign, ids, group),
    };
  });
}

/**
 * @param {Planner} planner
 * @param {Selection} selection
 */
function partyButtons(planner, selection) {
  const { state } = planner, { ids } = selection.state;
  const offered = state.people.filter(({ id, interpreter }) =>
    interpreter && ids.some((other) => other !== id && !partyOf(state, id).includes(other)));
  return [
    offered.map(({ id, name }) => button(t("groupsKeepWith", { name }), { key: id, class: "keep-with tonal" },
      () => planner.update(accompany, selection.take(), id))),
    ids.some((id) => partyOf(state, id).length > 1)
      && button(t("groupsSeparate"), { id: "groups-separate" }, () => planner.update(separate, selection.take())),
  ];
}
