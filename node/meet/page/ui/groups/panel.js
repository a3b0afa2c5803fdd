// @ts-check
// The side panel of the groups: the planner before they open, and then the board.
import { memo } from "../../../../web/page/ui/elements.js";
import { clearNotice, panelToggle, sidePanel } from "../../../../web/page/ui/extension.js";
import { box, feedbackArea } from "../../../../web/page/ui/widgets.js";
import { GROUPS_PANEL } from "../../state/groups/groups.js";
import { board } from "./board.js";
import { plannerForm } from "./planner.js";

/** @import { Groups } from "../../state/groups/groups.js" */

/** @param {Groups} groups */
export function groupsToggle({ call, moderates, open, state }) {
  const available = moderates || (open && state.overview.may_choose);
  return panelToggle(call, { id: GROUPS_PANEL, symbol: "grid" }, { class: "button", hidden: !available });
}

/** @param {Groups} groups */
export function groupsPanel(groups) {
  const { call, feedback, moderates, state } = groups, { planner } = state;
  return sidePanel(call, { id: GROUPS_PANEL }, memo("content", [state, planner?.state, feedback.state, moderates], () =>
    box("scroll activity",
      feedbackArea(feedback), clearNotice(call.state, "groupsInClear"),
      groups.open && board(groups), planner && plannerForm(groups, planner))));
}
