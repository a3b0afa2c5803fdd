// @ts-check
// The chair's board while a vote is open: who has yet to vote, and the votes of those in the room.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { offerDiscard } from "../../../../web/page/ui/drafts.js";
import { h } from "../../../../web/page/ui/elements.js";
import { focus } from "../../../../web/page/ui/render.js";
import { actionButton, box, button, feedbackArea, icon } from "../../../../web/page/ui/widgets.js";
import { describeQuorum } from "../../state/council/describe.js";
import { latestOf } from "../../state/polls/agenda.js";
import { setBoardOpen } from "../../state/polls/polls.js";
import {
  recordTicks, recordable, tickOf, tickRest, ticked, ticksForm, toggleTick, votesInRoom,
} from "../../state/polls/recorder.js";
import { CHOICE_LOOKS, choicesOf, labelOf, partiesOf, turnoutOf } from "../../state/polls/results.js";
import { randomText } from "../../state/random.js";
import { fitText, openWideDialog } from "../widedialog.js";
import { endButtons } from "./ending.js";
import { projectedResult } from "./projection.js";
import { gauge, lostTicks } from "./results.js";

/** @import { Poll, Voter } from "../../state/polls/results.js" */
/** @import { AgendaLoop, Polls } from "./context.js" */

/**
 * The board turns into the result when the vote closes.
 * @param {Polls} polls
 * @param {Poll} opened
 */
export function followVote({ loop }, opened) {
  const feedback = new Feedback(), nonce = randomText(); // it makes a repeated request the same ballots
  const { signal } = openWideDialog(opened.question, "progress", () => {
    const vote = latestOf(loop.state, opened), closed = vote.state === "closed";
    // A response can show the ticks as ballots before their own request has ended.
    const lost = lostTicks(loop, vote, !closed && feedback.isRunning("record-votes"));
    if (closed) return { body: [lost, projectedResult(loop, vote)] };
    return {
      body: [lost, feedbackArea(feedback), board(loop, vote)],
      footer: [
        recordable(vote).length > 0 && recorderButtons(loop, vote, feedback, nonce),
        h("div", { key: "end", class: "row end" }, endButtons(loop, vote, feedback, "progress-vote").reverse()),
      ],
    };
  }, "hall");
  loop.update(setBoardOpen, true);
  signal.addEventListener("abort", () => {
    loop.update(setBoardOpen, false);
    focus("poll-board", "poll-title"); // the button goes with the vote
  });
}

/**
 * Every member keeps their place and its size, so that nothing moves under the chair's finger as ballots arrive.
 * @param {AgendaLoop} loop
 * @param {Poll} vote
 */
function board(loop, vote) {
  const { roll = [], attendance, rules } = vote, open = recordable(vote);
  const inRoom = roll.filter((voter) => votesInRoom(vote, voter)), others = roll.filter((v) => !votesInRoom(vote, v));
  return h("div", { key: "board", class: "board", connect: fitText },
    box("turnout",
      h("strong", { id: "progress-turnout" }, turnoutOf(vote)),
      attendance && rules && h("p", {}, describeQuorum(attendance, rules))),
    gauge(vote.turnout / (vote.electorate ?? 1)),
    inRoom.length > 0 && h("section", { class: "in-room", "aria-labelledby": "in-room-title" },
      h("h3", { id: "in-room-title" }, t("list_in_room")),
      h("ul", { class: "seats", role: "list" },
        inRoom.map((voter) => (open.includes(voter) ? tickTile(loop, vote, voter) : tile(voter))))),
    others.length > 0 && h("ul", { class: "seats", role: "list" }, others.map(tile)));
}

/** @param {Voter} voter */
function nameOf(voter) {
  const { name, holder } = partiesOf(voter);
  return [h("bdi", {}, name), " ", holder && [h("small", {}, t("memberProxyTo", { name: holder })), " "]];
}

/** @param {Voter} voter */
function tile(voter) {
  const { voted, recorded } = voter, status = t(!voted ? "voteNotYet" : recorded ? "voteRecorded" : "voteDidVote");
  return h("li", { key: voter.number, class: ["seat", voted ? "voted" : "doubtful"] },
    nameOf(voter), h("small", { class: "status" }, icon(voted ? "done" : "clock"), status));
}

/**
 * @param {AgendaLoop} loop
 * @param {Poll} vote
 * @param {Voter} voter
 */
function tickTile(loop, vote, voter) {
  const label = labelOf(voter), tick = tickOf(loop.state, vote, voter);
  return h("li", { id: `record-${voter.number}`, class: "seat recordable" },
    nameOf(voter),
    h("div", { role: "group", "aria-label": label }, choicesOf(vote).map((choice, i) => h("button", {
      type: "button", class: CHOICE_LOOKS[i], "aria-pressed": tick === i,
      onclick: () => loop.update(toggleTick, vote, voter, i),
    }, choice))));
}

/**
 * @param {AgendaLoop} loop
 * @param {Poll} vote
 * @param {Feedback} feedback
 * @param {string} nonce
 */
function recorderButtons(loop, vote, feedback, nonce) {
  const n = ticked(loop.state, vote).length;
  const record = () => (n > 0 ? loop.perform(recordTicks, vote, nonce) : feedback.error(t("voteRecordNone")));
  return h("div", { key: "recorder", class: "row recorder", "data-focus-fallback": "progress-vote-close" },
    button(t("voteRestFor"), { id: "record-rest" }, () => loop.update(tickRest, vote, 0)),
    actionButton(feedback, t("voteRecord", { n }), { id: "record-votes", class: n ? "primary" : "" }, record),
    // It keeps its place, because a footer that grew would resize the board.
    button(t("discard"), { id: "record-discard", class: n ? "" : "unused", "data-draft": "discard" },
      () => offerDiscard(loop, ticksForm(vote)).then(() => focus("record-rest"))));
}
