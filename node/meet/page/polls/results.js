// @ts-check
// Shows the result of a poll or a vote, and writes it as rows of a spreadsheet.
import { element } from "../../../web/page/dom.js";
import { failure, number, t } from "../../../web/page/i18n.js";
import { box, hint } from "../widgets.js";

/**
 * @typedef {object} Result
 * @property {"quick" | "roll_call" | "secret"} kind
 * @property {string} question
 * @property {string[]} [choices] of a quick poll
 * @property {number[]} [counts]
 * @property {number} [electorate]
 * @property {boolean} [open] in minutes: it was not counted yet
 *
 * @typedef {object} Progress
 * @property {string} id
 * @property {"draft" | "open" | "closing" | "closed"} state
 * @property {string} [opened]
 * @property {number} turnout
 * @property {{number: number, proxy_for?: string, cast: boolean}[]} [ballots] the user's own
 * @property {Voter[]} [roll] like receipts, only in the response for a single vote
 * @property {{code: string, choice?: number}[]} [receipts]
 *
 * @typedef {{name: string, proxy_for?: string, voted: boolean, choice?: number}} Voter
 * @typedef {Result & Progress} Poll
 */

/** @param {Result} poll */
export const choicesOf = ({ choices }) => choices ?? [t("voteFor"), t("voteAgainst"), t("voteAbstain")];

/** @param {Poll} poll */
export const turnoutOf = ({ turnout, electorate }) =>
  t(electorate ? "voteTurnout" : "pollAnswers", { n: number(turnout, 0), electorate: number(electorate ?? 0, 0) });

/** @param {Result} result */
export function resultLine(result) {
  if (result.open) return t("pollStillOpen", { question: result.question });
  const counts = choicesOf(result).map((action, i) => t("actionOn", { action, name: result.counts?.[i] ?? 0 }));
  return `${result.question} (${t(`poll_${result.kind}`)}) – ${counts.join(", ")}`;
}

/** @param {Result} result */
export function tally(result) {
  const counts = result.counts ?? [], max = Math.max(1, counts.reduce((sum, n) => sum + n, 0));
  return element("ul", { className: "stack tight", role: "list" }, ...choicesOf(result).map((choice, i) =>
    element("li", { className: "tally" }, element("bdi", {}, choice), element("strong", {}, number(counts[i] ?? 0, 0)),
      element("meter", { max, value: counts[i] ?? 0, ariaHidden: "true" }))));
}

/**
 * @param {Poll} poll
 * @param {Voter} voter
 */
const ballotOf = (poll, { voted, choice }) =>
  (choice === undefined ? t(voted ? "voteDidVote" : "voteDidNotVote") : choicesOf(poll)[choice]);

/** @param {Voter} voter */
const nameOf = ({ name }) => name || t("voteErased");

/**
 * Returns the published lists of a vote, which load when the user opens them.
 * @param {() => Promise<Poll>} load
 * @param {string[]} receipts the user's own, which come first
 */
export function lists(load, receipts) {
  const content = element("div", { className: "stack tight listing", tabIndex: 0, role: "group" });
  content.ariaLabel = t("voteLists");
  const details = element("details", { className: "lists" }, element("summary", {}, t("voteLists")), content);
  /** @type {(title: string, lines: string[][]) => Node[]} */
  const section = (title, lines) => (lines.length ? [element("strong", {}, title), element("ul", { role: "list" },
    ...lines.map(([action, name]) => element("li", {}, t("actionOn", { action, name }))))] : []);
  /** @param {Poll} poll */
  function show(poll) {
    const published = (poll.receipts ?? []).map(({ code, choice = 0 }) => [code, choicesOf(poll)[choice]]);
    const own = receipts.map((code) => published.find(([other]) => other === code) ?? [code, t("voteReceiptMissing")]);
    const roll = (poll.roll ?? []).map((voter) => [
      voter.proxy_for ? t("voteByProxy", { name: voter.proxy_for, holder: nameOf(voter) }) : nameOf(voter),
      ballotOf(poll, voter),
    ]);
    content.replaceChildren(...section(t("voteOwnReceipts"), own), ...section(t("voteRoll"), roll),
      ...section(t("voteReceipts"), published));
  }
  details.ontoggle = () => details.open && load().then(show, (err) => content.replaceChildren(hint(failure(err))));
  return details;
}

/**
 * @param {Poll} poll a closed one
 * @param {() => Promise<Poll>} load its lists
 * @param {string[]} [receipts] the user's own
 */
export const resultOf = (poll, load, receipts = []) =>
  box("stack tight", tally(poll), hint(turnoutOf(poll)), poll.kind !== "quick" && lists(load, receipts));

/**
 * Returns a row for each choice, voter and receipt, under the headings "pollColumns".
 * @param {Poll} poll with its lists
 */
export function rowsOf(poll) {
  const choices = choicesOf(poll), opened = new Date(poll.opened ?? 0).toLocaleString("sv"); // the format of ISO 8601
  return [
    ...choices.map((choice, i) => [t("pollResult"), "", "", choice, String(poll.counts?.[i] ?? 0)]),
    ...(poll.roll ?? []).map((v) => [t("voteRoll"), nameOf(v), v.proxy_for ?? "", ballotOf(poll, v), ""]),
    ...(poll.receipts ?? []).map(({ code, choice = 0 }) => [t("voteReceipts"), code, "", choices[choice], ""]),
  ].map((row) => [opened, poll.question, t(`poll_${poll.kind}`), ...row]);
}
