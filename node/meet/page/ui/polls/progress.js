// @ts-check
// The chair's board while a vote is open: who has yet to vote, and the votes of those in the room.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { h } from "../../../../web/page/ui/elements.js";
import { focus } from "../../../../web/page/ui/render.js";
import { actionButton, box, button, feedbackArea, hint, icon } from "../../../../web/page/ui/widgets.js";
import { describeQuorum } from "../../state/council/describe.js";
import { Recorder, isRecordable } from "../../state/polls/recorder.js";
import { CHOICE_LOOKS, choicesOf, keyOf, partiesOf, turnoutOf } from "../../state/polls/results.js";
import { openWideDialog } from "../widedialog.js";
import { endButtons } from "./ending.js";
import { projectedResult } from "./projection.js";
import { gauge } from "./results.js";

/** @import { Agenda } from "../../state/polls/agenda.js" */
/** @import { Poll, Voter } from "../../state/polls/results.js" */

/**
 * The board turns into the result when the vote closes.
 * @param {import("../../state/polls/polls.js").Polls} polls
 * @param {Poll} opened
 */
export function followVote(polls, opened) {
  const { agenda } = polls, recorder = new Recorder(), feedback = new Feedback();
  const { signal } = openWideDialog(opened.question, "progress", () => {
    const vote = [polls.state.current, ...agenda.state.polls].find((p) => p && keyOf(p) === keyOf(opened)) ?? opened;
    if (vote.state === "closed") return { body: projectedResult(agenda, vote) };
    const { roll = [], attendance, rules } = vote, inRoom = roll.filter((voter) => isRecordable(vote, voter));
    return {
      body: [
        feedbackArea(feedback),
        box("row spread",
          h("strong", { id: "progress-turnout" }, turnoutOf(vote)),
          attendance && rules && hint(describeQuorum(attendance, rules))),
        gauge(vote.turnout / (vote.electorate ?? 1)),
        inRoom.length > 0 && recorderForm(agenda, vote, inRoom, recorder, feedback),
        h("ul", { class: "seats", role: "list" }, roll.filter((voter) => !inRoom.includes(voter)).map(tile)),
      ],
      footer: box("row end", endButtons(agenda, vote, feedback, "progress-vote").reverse()),
    };
  });
  signal.addEventListener("abort", () => focus("poll-board", "poll-title")); // the button goes with the vote
}

/** @param {Voter} voter */
function tile(voter) {
  const { name, holder } = partiesOf(voter), { voted, recorded } = voter;
  const status = t(!voted ? "voteNotYet" : recorded ? "voteRecorded" : "voteDidVote");
  return h("li", { key: voter.number, class: ["seat", voted ? "voted" : "doubtful"] },
    icon(voted ? "done" : "clock"), h("bdi", {}, name), " ",
    h("small", {}, holder ? `${status} · ${t("memberProxyTo", { name: holder })}` : status));
}

/**
 * @param {Agenda} agenda
 * @param {Poll} vote
 * @param {Voter[]} inRoom
 * @param {Recorder} recorder
 * @param {Feedback} feedback
 */
function recorderForm(agenda, vote, inRoom, recorder, feedback) {
  const n = recorder.request(vote).ballots.length;
  async function record() {
    if (n === 0) return feedback.error(t("voteRecordNone"));
    const { already_voted: already } = await agenda.record(vote, recorder.request(vote));
    const names = inRoom.filter(({ number }) => already.includes(number)).map((voter) => partiesOf(voter).name);
    if (names.length > 0) feedback.error(t("voteRecordedAlready", { names: names.join(", ") }));
  }
  return h("section", { class: "in-room stack tight", "aria-labelledby": "in-room-title" },
    box("row spread",
      h("h3", { id: "in-room-title" }, t("list_in_room")),
      box("row",
        button(t("voteRestFor"), { id: "record-rest", class: "small" }, () => recorder.fill(vote, 0)),
        actionButton(feedback, t("voteRecord", { n }), { id: "record-votes", class: `small ${n ? "primary" : ""}` },
          record))),
    h("ul", { class: "seats", role: "list" }, inRoom.map((voter) => {
      const { name, holder } = partiesOf(voter), label = holder ? t("voteByProxy", { name, holder }) : name;
      return h("li", { key: voter.number, id: `record-${voter.number}`, class: "seat recordable" },
        h("bdi", { title: label }, label),
        h("div", { role: "group", "aria-label": label }, choicesOf(vote).map((choice, i) => h("button", {
          type: "button", class: CHOICE_LOOKS[i], "aria-pressed": recorder.state.choices.get(voter.number) === i,
          onclick: () => recorder.toggle(voter, i),
        }, choice))));
    })));
}
