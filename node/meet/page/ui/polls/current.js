// @ts-check
// The poll that was opened last: the user's ballots while it is open, and then its result.
import { t } from "../../../../web/page/i18n.js";
import { h, memo } from "../../../../web/page/ui/elements.js";
import { actionButton, actionForm, box, button, choice, heading, hint } from "../../../../web/page/ui/widgets.js";
import { choicesOf, keyOf, turnoutOf } from "../../state/polls/results.js";
import { resultView, tally } from "./results.js";

/** @import { Polls } from "../../state/polls/polls.js" */
/** @import { Ballot, Poll } from "../../state/polls/results.js" */

const TITLE_ID = "poll-title";

/**
 * @param {Polls} polls
 * @param {Poll} poll
 */
export function currentPoll(polls, poll) {
  const { ballots, agenda } = polls, { feedback } = agenda, closed = poll.state === "closed";
  const receipts = ballots.of(poll).flatMap(({ receipt }) => receipt ?? []);
  return h("div", { key: keyOf(poll), class: "current stack tight" },
    heading("h3", poll.question, { id: TITLE_ID }),
    hint(`${t(`poll_${poll.kind}`)}. ${t(`poll_${poll.kind}_hint`)}`),
    h("div", { class: "stack", "data-focus-fallback": TITLE_ID },
      // Without its key, a proxy's form would inherit the choice of the one that was just cast.
      ballots.blank(poll).map((ballot) => memo(String(ballot.number), [], () => ballotForm(polls, poll, ballot)))),
    h("div", { id: "poll-status", class: "stack tight", role: "status" },
      ballots.describe(poll).map((line) => h("p", {}, line))),
    ballots.stalled(poll).length > 0
      && actionButton(feedback, t("voteRetry"), { id: "poll-retry", class: "primary" }, () => polls.retry(poll)),
    poll.counts && (closed ? resultView(agenda, poll, receipts) : tally(poll)),
    !closed && hint(turnoutOf(poll), { id: "poll-turnout" }),
    !closed && polls.moderates
      && actionButton(feedback, t("pollClose"), { id: "poll-close" }, () => agenda.close(poll)));
}

/**
 * The form keeps the choice until it is cast.
 * @param {Polls} polls
 * @param {Poll} poll
 * @param {Ballot} ballot
 */
function ballotForm(polls, poll, ballot) {
  const { number, proxy_for: name } = ballot, quick = poll.kind === "quick";
  const legend = name ? t("voteProxyBallot", { name }) : t(quick ? "pollOwnAnswer" : "voteOwnBallot");
  return actionForm(polls.agenda.feedback, `ballot ${keyOf(poll)} ${number}`,
    (fields) => polls.cast(poll, ballot, Number(fields.choice)),
    h("fieldset", {}, h("legend", {}, legend), box("choices", choicesOf(poll).map((label, value) =>
      choice({ type: "radio", name: "choice", value, required: true }, label, "")))),
    button(t(quick ? "pollAnswer" : "voteCast"), { class: "cast primary" }));
}
