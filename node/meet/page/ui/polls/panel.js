// @ts-check
// The side panel of polls and votes, and the card that leads to it.
import { memo } from "../../../../web/page/ui/elements.js";
import { clearNotice, panelToggle, sidePanel } from "../../../../web/page/ui/extension.js";
import { box, feedbackArea } from "../../../../web/page/ui/widgets.js";
import { POLLS_PANEL } from "../../state/polls/polls.js";
import { answerOf, panelButton } from "../call/cardbuttons.js";
import { agendaView } from "./agenda.js";
import { currentPoll } from "./current.js";

/** @import { Polls } from "../../state/polls/polls.js" */

/** @param {Polls} polls */
export const pollsToggle = ({ call, available }) =>
  panelToggle(call, { id: POLLS_PANEL, symbol: "ballot" }, { class: "button", hidden: !available });

/** @param {Polls} polls */
export function pollsPanel(polls) {
  const { call, ballots, agenda, moderates, state: { current } } = polls;
  const inputs = [current, ballots.state, agenda.state, agenda.feedback.state, moderates];
  return sidePanel(call, { id: POLLS_PANEL }, memo("content", inputs, () => box("scroll activity",
    feedbackArea(agenda.feedback),
    clearNotice(call.state, "pollsInClear"),
    current && currentPoll(polls, current),
    agendaView(agenda, polls))));
}

/**
 * @param {Polls} polls
 * @returns {import("../../../../web/page/ui/extension.js").Card}
 */
export function pollCard({ call, notice }) {
  const { text = "", label = "", level = "info" } = notice ?? {};
  const show = panelButton(call, POLLS_PANEL, label, { id: "poll-show", class: "primary" });
  return { id: "poll-notice", text, level, live: { role: "alert" }, controls: show, answer: answerOf(label, show) };
}
