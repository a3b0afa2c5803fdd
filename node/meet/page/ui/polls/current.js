// @ts-check
// The poll that was opened last: the user's ballots while it is open, and then its result.
import { t } from "../../../../web/page/i18n.js";
import { h, memo } from "../../../../web/page/ui/elements.js";
import { actionButton, actionForm, box, button, heading, hint, icon } from "../../../../web/page/ui/widgets.js";
import { CHOICE_LOOKS, choicesOf, keyOf, partiesOf, turnoutOf } from "../../state/polls/results.js";
import { endButtons } from "./ending.js";
import { followVote } from "./progress.js";
import { projectButton } from "./projection.js";
import { gauge, ownReceipts, resultView, tally } from "./results.js";

/** @import { Child } from "../../../../web/page/ui/elements.js" */
/** @import { Polls } from "../../state/polls/polls.js" */
/** @import { Ballot, Poll } from "../../state/polls/results.js" */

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
  const { ballots, agenda } = polls, { feedback } = agenda, closed = poll.state === "closed";
  const { audience = "everyone" } = poll;
  return h("div", { key: keyOf(poll), class: "current stack tight", connect: scrollToTop },
    heading("h3", poll.question, { id: TITLE_ID }),
    hint(closed ? t(`poll_${poll.kind}`) : `${t(`poll_${poll.kind}`)}. ${t(`poll_${poll.kind}_hint`)}`),
    audience !== "everyone" && hint(t(`recordAudience_${audience}`), { id: "poll-audience" }),
    poll.state === "open" && ownBallots(polls, poll),
    closed && h("div", { key: "result", connect: scrollToTop }, resultView(agenda, poll)),
    h("div", { id: "poll-status", class: "stack tight", role: "status" },
      ballots.describe(poll).map((line) => h("p", {}, line))),
    ballots.stalled(poll).length > 0
      && actionButton(feedback, t("voteRetry"), { id: "poll-retry", class: "primary" }, () => polls.retry(poll)),
    ownReceipts(polls, poll),
    !closed && [poll.counts && tally(poll), progress(poll)],
    polls.moderates && (closed ? box("row", projectButton(agenda, poll)) : [
      poll.roll && button(t("voteBoard"), { id: "poll-board", icon: "people" }, () => followVote(polls, poll)),
      endButtons(agenda, poll, feedback, "poll"),
    ]));
}

/**
 * @param {Polls} polls
 * @param {Poll} poll
 */
function ownBallots(polls, poll) {
  const { ballots = [] } = poll, blank = polls.ballots.blank(poll);
  return h("div", { class: "stack", "data-focus-fallback": TITLE_ID }, ballots.map((ballot) => (blank.includes(ballot)
    // Without its key, a proxy's form would inherit the choice of another.
    ? memo(`form ${ballot.number}`, [], () => ballotForm(polls, poll, ballot))
    : ballots.length > 1 && castBallot(polls, poll, ballot))));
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
 * @param {Ballot} ballot
 */
const legendOf = ({ kind }, { proxy_for: name }) =>
  (name ? t("voteProxyBallot", { name }) : t(kind === "quick" ? "pollOwnAnswer" : "voteOwnBallot"));

/**
 * @param {Poll} poll
 * @param {(value: number) => Child} input
 */
const options = (poll, input) => box(poll.kind === "quick" ? "choices" : "choices stances",
  choicesOf(poll).map((label, value) =>
    h("label", { class: ["choice", poll.kind !== "quick" && CHOICE_LOOKS[value]] },
      input(value), h("bdi", {}, label))));

/**
 * The form keeps the choice until it is cast.
 * @param {Polls} polls
 * @param {Poll} poll
 * @param {Ballot} ballot
 */
const ballotForm = (polls, poll, ballot) => actionForm(polls.agenda.feedback, `ballot ${keyOf(poll)} ${ballot.number}`,
  (fields) => polls.cast(poll, ballot, Number(fields.choice)),
  h("fieldset", {}, h("legend", {}, legendOf(poll, ballot)),
    options(poll, (value) => h("input", { type: "radio", name: "choice", value, required: true }))),
  button(t(poll.kind === "quick" ? "pollAnswer" : "voteCast"), { class: "cast primary" }));

/**
 * A ballot that is cast keeps the size of its form, so that a proxy's form does not slide under the finger that has
 * just voted. It does not show the choice, because the screen may be projected. #poll-status tells screen readers.
 * @param {Polls} polls
 * @param {Poll} poll
 * @param {Ballot} ballot
 */
function castBallot({ ballots }, poll, ballot) {
  const state = ballots.of(poll).find(({ number }) => number === ballot.number)?.state;
  const done = ballot.cast || state === "counted", symbol = done ? "done" : state === "refused" ? "warning" : "clock";
  return h("div", { key: `cast ${ballot.number}`, class: "cast-ballot", "aria-hidden": true },
    box("stack", h("fieldset", {}, h("legend", {}, legendOf(poll, ballot)), options(poll, () => h("i", {}))),
      h("span", { class: "button" }, t("voteCast"))),
    h("p", {}, icon(symbol), legendOf(poll, ballot)));
}
