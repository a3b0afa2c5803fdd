// @ts-check
// The poll that was opened last: the user's ballots while it is open, and then its result.
import { t } from "../../../../web/page/i18n.js";
import { bindForm } from "../../../../web/page/ui/drafts.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionButton, actionForm, box, button, heading, hint, icon } from "../../../../web/page/ui/widgets.js";
import {
  ballotForm, blankBallots, castBallot, describeBallots, entriesOf, legendOf, retryBallots, stalled,
} from "../../state/polls/ballots.js";
import { ticked } from "../../state/polls/recorder.js";
import { CHOICE_LOOKS, choicesOf, keyOf, partiesOf, turnoutOf } from "../../state/polls/results.js";
import { randomText } from "../../state/random.js";
import { moderates } from "../../state/role.js";
import { endButtons } from "./ending.js";
import { followVote } from "./progress.js";
import { projectButton } from "./projection.js";
import { gauge, lostTicks, ownReceipts, resultView, tally } from "./results.js";

/** @import { Child } from "../../../../web/page/ui/elements.js" */
/** @import { Ballot, Poll } from "../../state/polls/results.js" */
/** @import { Polls } from "./context.js" */

const TITLE_ID = "poll-title";
/** The panel names those who have yet to vote once they are this few. The board always does. */
const AWAITED_LIMIT = 8;

/**
 * A new poll and its result are at the top of the panel, whose agenda may be scrolled down.
 * @param {HTMLElement} element
 */
const scrollToTop = (element) => element.closest(".scroll")?.scrollTo({ top: 0 });

/**
 * @param {Polls} polls
 * @param {Poll} poll
 */
export function currentPoll(polls, poll) {
  const { loop, feedback } = polls, { state } = loop, closed = poll.state === "closed";
  const { audience = "everyone" } = poll, n = ticked(state, poll).length;
  return h("div", { key: keyOf(poll), class: "current stack tight", connect: scrollToTop },
    heading("h3", poll.question, { id: TITLE_ID }),
    hint(closed ? t(`poll_${poll.kind}`) : `${t(`poll_${poll.kind}`)}. ${t(`poll_${poll.kind}_hint`)}`),
    audience !== "everyone" && hint(t(`recordAudience_${audience}`), { id: "poll-audience" }),
    poll.state === "open" && ownBallots(polls, poll),
    lostTicks(loop, poll, !closed),
    closed && h("div", { key: "result", connect: scrollToTop }, resultView(loop, poll)),
    h("div", { id: "poll-status", class: "stack tight", role: "status" },
      describeBallots(state, poll).map((line) => h("p", {}, line))),
    stalled(state, poll).length > 0 && actionButton(feedback, t("voteRetry"), { id: "poll-retry", class: "primary" },
      () => loop.perform(retryBallots, poll)),
    ownReceipts(state, poll),
    !closed && [poll.counts && tally(poll), progress(poll)],
    moderates(state) && (closed ? box("row", projectButton(loop, poll)) : [
      n > 0 && hint(t("voteTicksUnsaved", { n }), { id: "poll-ticks", class: "hint unsaved" }),
      poll.roll && button(t("voteBoard"), { id: "poll-board", icon: "people" }, () => followVote(polls, poll)),
      endButtons(loop, poll, feedback, "poll"),
    ]));
}

/**
 * @param {Polls} polls
 * @param {Poll} poll
 */
function ownBallots(polls, poll) {
  const { ballots = [] } = poll, blank = blankBallots(polls.loop.state, poll);
  return h("div", { class: "stack", "data-focus-fallback": TITLE_ID }, ballots.map((ballot) =>
    (blank.includes(ballot) ? blankBallot(polls, poll, ballot) : ballots.length > 1 && sentBallot(polls, poll, ballot))));
}

/** @param {Poll} poll */
function progress(poll) {
  const awaited = (poll.roll ?? []).filter(({ voted }) => !voted).map((voter) => partiesOf(voter).name);
  return box("stack tight",
    hint(turnoutOf(poll), { id: "poll-turnout" }),
    poll.electorate && gauge(poll.turnout / poll.electorate),
    awaited.length > 0 && awaited.length <= AWAITED_LIMIT
      && hint(t("voteAwaited", { names: awaited.join(", ") }), { id: "poll-awaited" }));
}

/**
 * @param {Poll} poll
 * @param {(value: number) => Child} input
 */
const options = (poll, input) => box(poll.kind === "quick" ? "choices" : "choices stances",
  choicesOf(poll).map((label, value) =>
    h("label", { class: ["choice", poll.kind !== "quick" && CHOICE_LOOKS[value]] },
      input(value), h("bdi", {}, label))));

/**
 * @param {Polls} polls
 * @param {Poll} poll
 * @param {Ballot} ballot
 */
function blankBallot({ loop, feedback }, poll, ballot) {
  const form = ballotForm(poll, ballot), { radio } = bindForm(loop, form);
  const { props, children } = actionForm(feedback, form.key, () => loop.perform(castBallot, poll, ballot, randomText()),
    h("fieldset", {}, h("legend", {}, legendOf(poll, ballot.proxy_for)),
      options(poll, (value) => h("input", { type: "radio", required: true, ...radio("choice", String(value)) }))),
    button(t(poll.kind === "quick" ? "pollAnswer" : "voteCast"), { class: "cast primary" }));
  return h("form", { ...props, key: form.key }, children);
}

/**
 * A ballot that is cast keeps the size of its form, so that a proxy's form does not slide under the finger that has
 * just voted. It does not show the choice, because the screen may be projected. #poll-status tells screen readers.
 * @param {Polls} polls
 * @param {Poll} poll
 * @param {Ballot} ballot
 */
function sentBallot({ loop }, poll, ballot) {
  const state = entriesOf(loop.state, poll).find(({ number }) => number === ballot.number)?.state;
  const done = ballot.cast || state === "counted", symbol = done ? "done" : state === "refused" ? "warning" : "clock";
  const legend = legendOf(poll, ballot.proxy_for);
  return h("div", { key: `cast ${ballot.number}`, class: "cast-ballot", "aria-hidden": true },
    box("stack", h("fieldset", {}, h("legend", {}, legend), options(poll, () => h("i", {}))),
      h("span", { class: "button" }, t("voteCast"))),
    h("p", {}, icon(symbol), done ? t("actionOn", { action: legend, name: t("voteBallotCounted") }) : legend));
}
