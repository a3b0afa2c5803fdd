// @ts-check
// The side panel of the groups: the planner before they open, and then the board.
import { h, memo } from "../../../../web/page/ui/elements.js";
import { clearNotice, panelToggle, sidePanel } from "../../../../web/page/ui/extension.js";
import { feedbackArea } from "../../../../web/page/ui/widgets.js";
import { GROUPS_PANEL, groupsAreOpen } from "../../state/groups/overview.js";
import { moderates } from "../../state/role.js";
import { board } from "./board.js";
import { strandedMessage } from "./message.js";
import { plannerView } from "./planner.js";

/** @import { Groups } from "../call/handles.js" */

/** @param {Groups} groups */
export function groupsToggle({ call, loop: { state } }) {
  const available = moderates(state) || (groupsAreOpen(state) && state.overview.may_choose);
  return panelToggle(call, { id: GROUPS_PANEL, symbol: "grid" }, { class: "button", hidden: !available });
}

/**
 * @param {Groups} groups
 * @param {import("../../state/pending.js").Pending} pending
 */
export function groupsPanel(groups, pending) {
  const { call, feedback, loop: { state } } = groups, { overview, planner, drafts } = state;
  const content = () => h("div", { class: "scroll activity", "data-focus-fallback": `${GROUPS_PANEL}-title` },
    feedbackArea(feedback), clearNotice(call.state, "groupsInClear"),
    groupsAreOpen(state) && board(groups, pending), planner && [strandedMessage(groups), plannerView(groups, planner)]);
  const inputs = [overview, planner, drafts, feedback.state, moderates(state)];
  return sidePanel(call, { id: GROUPS_PANEL }, memo("content", inputs, content));
}
