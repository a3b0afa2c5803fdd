// @ts-check
// A poll or a vote, and its result as texts and as rows of a spreadsheet.
import { number, t } from "../../../../web/page/i18n.js";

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
 * @property {Ballot[]} [ballots] the user's own
 * @property {Voter[]} [roll] like receipts, only in the response for a single vote
 * @property {{code: string, choice?: number}[]} [receipts]
 *
 * @typedef {{number: number, proxy_for?: string, cast: boolean}} Ballot
 * @typedef {{name: string, proxy_for?: string, voted: boolean, choice?: number}} Voter
 * @typedef {Result & Progress} Poll
 */

/**
 * Tells one opening of a poll from every other.
 * @param {Pick<Poll, "id" | "opened">} poll
 */
export const keyOf = ({ id, opened }) => `${id}.${opened}`;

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

/**
 * @param {Poll} poll
 * @param {Voter} voter
 */
const ballotOf = (poll, { voted, choice }) =>
  (choice === undefined ? t(voted ? "voteDidVote" : "voteDidNotVote") : choicesOf(poll)[choice]);

/** @param {Voter} voter */
const nameOf = ({ name }) => name || t("voteErased");

/**
 * Returns the published lists of a vote that have entries. Each entry is a name or a receipt, and its ballot.
 * @param {Poll} poll with its lists
 * @param {string[]} receipts the user's own, which come first
 * @returns {{title: string, entries: string[][]}[]}
 */
export function listsOf(poll, receipts) {
  const published = (poll.receipts ?? []).map(({ code, choice = 0 }) => [code, choicesOf(poll)[choice]]);
  const own = receipts.map((code) => published.find(([other]) => other === code) ?? [code, t("voteReceiptMissing")]);
  const roll = (poll.roll ?? []).map((voter) => [
    voter.proxy_for ? t("voteByProxy", { name: voter.proxy_for, holder: nameOf(voter) }) : nameOf(voter),
    ballotOf(poll, voter),
  ]);
  return [
    { title: t("voteOwnReceipts"), entries: own },
    { title: t("voteRoll"), entries: roll },
    { title: t("voteReceipts"), entries: published },
  ].filter(({ entries }) => entries.length > 0);
}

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
