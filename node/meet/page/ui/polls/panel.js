// @ts-check
// The side panel of polls and votes, and the card that leads to it.
import { saveFile } from "../../../../web/page/ui/download.js";
import { memo } from "../../../../web/page/ui/elements.js";
import { clearNotice, panelToggle, sidePanel } from "../../../../web/page/ui/extension.js";
import { box, feedbackArea } from "../../../../web/page/ui/widgets.js";
import { POLLS_PANEL, isAvailable, noticeOf, startPolls } from "../../state/polls/polls.js";
import { answerOf, panelButton } from "../call/cardbuttons.js";
import { handleOf } from "../call/handles.js";
import { agendaView } from "./agenda.js";
import { currentPoll } from "./current.js";

/** @import { Polls } from "./context.js" */

/**
 * @param {Polls["context"]} context
 * @param {Polls["call"]} call
 * @param {() => boolean} groupsOpen
 * @returns {Polls}
 */
export const connectPolls = (context, call, groupsOpen) =>
  ({ ...handleOf(startPolls(context, call, saveFile), call), context, groupsOpen });

/** @param {Polls} polls */
export const pollsToggle = ({ call, loop }) =>
  panelToggle(call, { id: POLLS_PANEL, symbol: "ballot" }, { class: "button", hidden: !isAvailable(loop.state) });

/** @param {Polls} polls */
export function pollsPanel(polls) {
  const { call, loop, feedback } = polls, { state } = loop, { current, lists, entries, sending, drafts } = state;
  const inputs = [current, state.polls, lists, entries, sending, drafts, state.call.room.self.role, feedback.state];
  return sidePanel(call, { id: POLLS_PANEL }, memo("content", inputs, () => box("scroll activity",
    feedbackArea(feedback),
    clearNotice(call.state, "pollsInClear"),
    current && currentPoll(polls, current),
    agendaView(loop, feedback, polls))));
}

/**
 * @param {Polls} polls
 * @returns {import("../../../../web/page/ui/extension.js").Card}
 */
export function pollCard({ call, loop }) {
  const { text = "", label = "", level = "info" } = noticeOf(loop.state) ?? {};
  const show = panelButton(call, POLLS_PANEL, label, { id: "poll-show", class: "primary" });
  return { id: "poll-notice", text, level, live: { role: "alert" }, controls: show, answer: answerOf(label, show) };
}
