// @ts-check
// The form with which a host opens groups during a call, and its screen for assigning them.
import { t } from "../../../../web/page/i18n.js";
import { isChanged } from "../../../../web/page/state/drafts.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { bindForm, draftNotice, offerDiscard } from "../../../../web/page/ui/drafts.js";
import { h } from "../../../../web/page/ui/elements.js";
import {
  actionButton, actionForm, box, button, choice, feedbackArea, field, hint, submitButton,
} from "../../../../web/page/ui/widgets.js";
import {
  GROUP_LIMIT, MAIN_ROOM, accompany, assign, groupOf, partyOf, rename, separate,
} from "../../state/groups/layout.js";
import {
  MODES, attendanceOf, clearSeats, editSeating, openGroups, plannerForm, reopenGroups, setCount, setMode, unattached,
} from "../../state/groups/planner.js";
import { randomText } from "../../state/random.js";
import { openAssignment, roomColumns, takeSelection } from "./columns.js";
import { describeField, minutesInput, nameInput, returnSwitch } from "./fields.js";

/** @import { Planner } from "../../state/groups/planner.js" */
/** @import { Groups } from "../call/handles.js" */

/**
 * @param {Groups} groups
 * @param {Planner} planner
 */
export function plannerView({ loop, feedback }, planner) {
  const { previous } = loop.state.overview, { mode, count } = planner.seating;
  const form = plannerForm(loop.state), controls = bindForm(loop, form);
  return h("div", { key: "planner", class: "stack", "data-focus-fallback": "groups-count" },
    previous && actionButton(feedback, t("groupsReopen"), { id: "groups-reopen", class: "tonal" },
      () => loop.perform(reopenGroups, previous, randomText())),
    actionForm(feedback, "groups-open", () => loop.perform(openGroups, randomText()),
      box("pair",
        field(t("groupsCount"), h("input", {
          id: "groups-count", type: "number", min: 1, max: GROUP_LIMIT, required: true, value: count,
          oninput: ({ target }) => loop.update((state) => editSeating(state, setCount, target.value)),
        })),
        field(t("groupsMinutes"), minutesInput({ id: "groups-minutes", ...controls.text("minutes") }))),
      h("fieldset", {}, h("legend", {}, t("groupsMode")), box("choices", MODES.map((value) => choice({
        type: "radio", name: "mode", value, checked: value === mode,
        onchange: () => loop.update((state) => editSeating(state, setMode, value)),
      }, t(`groups_${value}`), "")))),
      button(t("groupsAssign"), { id: "groups-assign", icon: "grid" }, () => assignSeats(loop)),
      mode !== "choose" && returnSwitch({ id: "groups-return", ...controls.checkbox("may_return") }),
      warnings(loop, planner),
      submitButton(feedback, t("groupsOpen"), { id: "groups-open", class: "primary" }),
      isChanged(loop.state, form) && button(t("groupsReset"), { id: "groups-reset", class: "plain", "data-draft": "discard" },
        () => offerDiscard(loop, form)),
      hint(t("groupsOpenHint"))));
}

/**
 * What the host should know before the groups open.
 * @param {Groups["loop"]} loop
 * @param {Planner} planner
 */
function warnings(loop, planner) {
  const names = unattached(planner).map(({ name }) => name).join(", "), { sizes, absent } = attendanceOf(planner);
  /** @type {(name: string, stored: any) => string} */
  const conflict = (name, stored) => describeField(name, name === "seating" ? stored.names : stored);
  return [
    names && h("p", { class: "alert calm" }, t("groupsInterpreterAlone", { names })),
    absent > 0 && h("p", { class: "alert calm absent" }, t("groupsAbsent", { n: absent, sizes: sizes.join(", ") })),
    draftNotice(loop, plannerForm(loop.state), { conflict }),
  ];
}

/** @param {Groups["loop"]} loop */
function assignSeats(loop) {
  const feedback = new Feedback();
  openAssignment(loop, ({ close }) => {
    const { planner } = loop.state;
    if (!planner) {
      return {
        body: !feedback.isRunning("assignment-open") && h("p", { class: "alert calm", role: "alert" }, t("groupsPlanningOver")),
        footer: box("row end", button(t("close"), { key: "close", class: "primary" }, close)),
      };
    }
    const { names, mode } = planner.seating;
    return {
      body: [feedbackArea(feedback), warnings(loop, planner), roomColumns(loop, columnsOf(loop, planner))],
      footer: box("row end",
        partyButtons(loop, planner),
        names.length < GROUP_LIMIT && button(t("groupsAdd"), { id: "assignment-add", icon: "add" },
          () => loop.update((state) => editSeating(state, setCount, String(names.length + 1)))),
        mode === "random" && button(t("groupsShuffle"), { id: "groups-shuffle" },
          () => loop.update((state) => editSeating(state, clearSeats))),
        actionButton(feedback, t("groupsOpen"), { id: "assignment-open", class: "primary" },
          () => loop.perform(openGroups, randomText()).then(close))),
    };
  });
}

/**
 * @param {Groups["loop"]} loop
 * @param {Planner} planner
 * @returns {import("./columns.js").Column[]}
 */
function columnsOf(loop, { people: present, seating }) {
  const people = present.map((person) => ({ ...person, party: partyOf(seating, person.id).length - 1 }));
  return [t("mainRoom"), ...seating.names].map((name, i) => {
    const group = MAIN_ROOM + i;
    return {
      key: String(group), name, people: people.filter(({ id }) => groupOf(seating, id) === group),
      title: group === MAIN_ROOM ? undefined : nameInput(group, {
        value: name, oninput: ({ target }) => loop.update((state) => editSeating(state, rename, group, target.value)),
      }),
      receive: (ids) => loop.update((state) => editSeating(state, assign, ids, group)),
    };
  });
}

/**
 * @param {Groups["loop"]} loop
 * @param {Planner} planner
 */
function partyButtons(loop, { people, seating }) {
  const ids = loop.state.selection;
  const offered = people.filter(({ id, interpreter }) =>
    interpreter && ids.some((other) => other !== id && !partyOf(seating, id).includes(other)));
  /** @param {string} [interpreter] with whom the selected participants stay from now on */
  function regroup(interpreter) {
    const selected = takeSelection(loop);
    loop.update((state) =>
      (interpreter ? editSeating(state, accompany, selected, interpreter) : editSeating(state, separate, selected)));
  }
  return [
    offered.map(({ id, name }) =>
      button(t("groupsKeepWith", { name }), { key: id, class: "keep-with tonal" }, () => regroup(id))),
    ids.some((id) => partyOf(seating, id).length > 1)
      && button(t("groupsSeparate"), { id: "groups-separate" }, () => regroup()),
  ];
}
