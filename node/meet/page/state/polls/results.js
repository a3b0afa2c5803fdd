// @ts-check
// A poll or a vote, and its result as texts and as rows of a spreadsheet.
import { number, t } from "../../../../web/page/i18n.js";
import { describeQuorum } from "../council/describe.js";

/**
 * @typedef {object} Result
 * @property {"quick" | "roll_call" | "secret"} kind
 * @property {string} question
 * @property {string[]} [choices] of a quick poll
 * @property {number[]} [counts]
 * @property {number} [electorate]
 * @property {boolean} [open] in minutes: it was not counted yet
 * @property {"adopted" | "rejected" | "no_quorum" | "cancelled"} [outcome]
 *
 * @typedef {object} Progress
 * @property {string} id
 * @property {"draft" | "open" | "closing" | "closed"} state
 * @property {string} [opened]
 * @property {number} turnout
 * @property {string} [audience]
 * @property {import("../council/council.js").Rules} [rules]
 * @property {import("../council/council.js").Attendance} [attendance] of a vote of the members
 * @property {boolean} [by_casting_vote]
 * @property {string} [cancellation] its reason
 * @property {Ballot[]} [ballots] the user's own
 * @property {Voter[]} [roll] like the next four, only in the response for a single vote, and for the chair of a running
 *   one
 * @property {Voter[]} [absent]
 * @property {Voter[]} [not_taking_part]
 * @property {{code: string, choice?: number}[]} [receipts]
 * @property {number} [withheld] the number of entries whose participants the user may not know
 *
 * @typedef {object} Voter
 * @property {number} number
 * @property {number} [member]
 * @property {string} name
 * @property {string} [proxy_for]
 * @property {boolean} [proxy_erased]
 * @property {boolean} voted
 * @property {number} [choice]
 * @property {boolean} [in_room]
 * @property {boolean} [recorded] the chair or the clerk has entered the choice
 * @property {boolean} [hidden] from a webinar's audience
 *
 * @typedef {{number: number, proxy_for?: string, cast: boolean}} Ballot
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

/** The names of a formal vote's choices in the style sheet. */
export const CHOICE_LOOKS = ["for", "against", "abstain"];

/** @param {Result} result */
export function resultLine(result) {
  if (result.open) return t("pollStillOpen", { question: result.question });
  const counts = choicesOf(result).map((action, i) => t("actionOn", { action, name: result.counts?.[i] ?? 0 }));
  const { outcome } = result;
  const parts = [outcome !== "cancelled" && counts.join(", "), outcome && t(`decision_${outcome}`)];
  return [`${result.question} (${t(`poll_${result.kind}`)})`, ...parts.filter(Boolean)].join(" – ");
}

/**
 * Says why a closed poll has its outcome, and on which figures.
 * @param {Poll} poll
 * @returns {string[]}
 */
export function explain(poll) {
  const { outcome, rules, attendance, counts: [yes = 0, no = 0] = [] } = poll;
  if (outcome === "cancelled") return [t(`cancelled_${poll.cancellation}`)];
  if (!rules) return [turnoutOf(poll)];
  const majority = t("majorityNeeded", { majority: t(`majority_${rules.majority}`) });
  return [
    outcome === "no_quorum" ? t("noDecision") : poll.by_casting_vote ? t("byCastingVote") : majority,
    `${turnoutOf(poll)} · ${t("actionOn", { action: t("votesCast"), name: number(yes + no, 0) })}`,
    ...attendance && rules.quorum !== "none" ? [describeQuorum(attendance, rules)] : [],
  ];
}

/** @param {string} [name] */
const orErased = (name) => name || t("voteErased");

/**
 * Returns the member whose ballot it is, and who holds it if that is another.
 * @param {Voter} voter
 */
export const partiesOf = ({ name, proxy_for: giver, proxy_erased: erased }) =>
  (giver || erased ? { name: orErased(giver), holder: orErased(name) } : { name: orErased(name), holder: "" });

/** @param {Voter} voter */
export function labelOf(voter) {
  const { name, holder } = partiesOf(voter);
  return holder ? t("voteByProxy", { name, holder }) : name;
}

/**
 * Returns the members of a closed vote by what they did. It has only the groups with entries.
 * @param {Poll} poll with its lists
 * @returns {{look: string, title: string, voters: Voter[]}[]}
 */
export function groupsOf(poll) {
  const { roll = [], absent = [], not_taking_part: notTakingPart = [] } = poll;
  return [
    ...choicesOf(poll).map((title, i) =>
      ({ look: CHOICE_LOOKS[i], title, voters: roll.filter((v) => v.choice === i) })),
    { look: "voted", title: t("list_voted"), voters: roll.filter((v) => v.voted && v.choice === undefined) },
    { look: "other", title: t("list_silent"), voters: roll.filter((v) => !v.voted) },
    { look: "other", title: t("list_not_taking_part"), voters: notTakingPart },
    { look: "other", title: t("list_absent"), voters: absent },
  ].filter(({ voters }) => voters.length > 0);
}

/**
 * @param {Poll} poll
 * @param {Voter} voter
 */
function ballotOf(poll, { voted, choice, recorded }) {
  if (choice === undefined) return t(voted ? "voteDidVote" : "voteDidNotVote");
  return recorded ? `${choicesOf(poll)[choice]} (${t("voteRecorded")})` : choicesOf(poll)[choice];
}

/**
 * Returns a row for the outcome and for each choice, member and receipt, under the headings "pollColumns".
 * @param {Poll} poll with its lists
 */
export function rowsOf(poll) {
  const choices = choicesOf(poll), opened = new Date(poll.opened ?? 0).toLocaleString("sv"); // the format of ISO 8601
  const { outcome, roll = [], absent = [], not_taking_part: notTakingPart = [], receipts = [] } = poll;
  const giverOf = (/** @type {Voter} */ v) => (v.proxy_erased ? orErased() : v.proxy_for ?? "");
  return [
    ...outcome ? [[t("pollOutcome"), "", "", t(`decision_${outcome}`), ""]] : [],
    ...(poll.counts ?? []).map((count, i) => [t("pollResult"), "", "", choices[i], String(count)]),
    ...roll.map((v) => [t("voteRoll"), orErased(v.name), giverOf(v), ballotOf(poll, v), ""]),
    ...notTakingPart.map(({ name }) => [t("list_not_taking_part"), orErased(name), "", "", ""]),
    ...absent.map(({ name }) => [t("list_absent"), orErased(name), "", "", ""]),
    ...receipts.map(({ code, choice = 0 }) => [t("voteReceipts"), code, "", choices[choice], ""]),
  ].map((row) => [opened, poll.question, t(`poll_${poll.kind}`), ...row]);
}
