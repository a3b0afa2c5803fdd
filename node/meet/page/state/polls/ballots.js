// @ts-check
// What this tab has sent in a poll. It survives a reload, so that a retry is the same ballot and a receipt is not lost.
import { t } from "../../../../web/page/i18n.js";
import { discardDraft, isChanged, valuesOf } from "../../../../web/page/state/drafts.js";
import { codeOf, isTransient } from "../../client/api.js";
import { runTask } from "../loop/tasks.js";
import { receiptOf } from "./receipts.js";
import { keyOf } from "./results.js";

/** @import { Form } from "../../../../web/page/state/drafts.js" */
/** @import { Agenda, AgendaIO } from "./agenda.js" */
/** @import { Ballot, Poll } from "./results.js" */

/**
 * @typedef {object} Entry
 * @property {number} number
 * @property {string} [proxyFor]
 * @property {"pending" | "counted" | "refused"} state
 * @property {{choice: number, nonce: string}} [content] while it is pending
 * @property {string} [receipt] of a secret ballot
 * @property {number} [choice] with the receipt; a stored entry may lack it
 * @property {string} [error] the code of a refusal
 *
 * @typedef {object} BallotParts
 * @property {ReadonlyMap<string, Entry[]>} entries by the poll's key. They also work if the browser blocks storage.
 * @property {ReadonlyMap<Entry, "first" | "retry">} sending the pending entries whose request is running
 *
 * @typedef {Agenda & BallotParts} Ballots
 * @typedef {typeof import("../../../../web/page/browser/storage.js").tabMemory} Memory
 */

/** The refusals that sending the ballot again cannot change. Each has a text of its own. */
const FINAL = ["already_voted", "poll_closed", "poll_cancelled", "poll_full", "not_cast"];
/** Of the keys in the tab's storage, and of those of the drafts. */
const STORAGE_PREFIX = "ballots.", DRAFT_PREFIX = "ballot ";

/** @param {Entry} entry */
const mayRepeat = ({ state, error = "" }) => state === "refused" && !FINAL.includes(error);

/**
 * @param {Memory} memory
 * @returns {BallotParts}
 */
export function initialBallots(memory) {
  const keys = memory.keys().filter((key) => key.startsWith(STORAGE_PREFIX));
  const entries = new Map(keys.map((key) => [key.slice(STORAGE_PREFIX.length), JSON.parse(memory.get(key) ?? "[]")]));
  return { entries, sending: new Map() };
}

/**
 * @param {Readonly<Ballots>} state
 * @param {Poll} poll
 */
export const entriesOf = ({ entries }, poll) => entries.get(keyOf(poll)) ?? [];

/**
 * @param {Ballots} state
 * @param {Poll} poll
 * @param {Entry} entry replaces the one with its number
 */
function putEntry(state, poll, entry) {
  const others = entriesOf(state, poll).filter(({ number }) => number !== entry.number);
  const entries = [...others, entry].sort((a, b) => a.number - b.number);
  state.entries = new Map(state.entries).set(keyOf(poll), entries);
  runTask(state, (/** @type {{memory: Memory}} */ { memory }) =>
    memory.set(STORAGE_PREFIX + keyOf(poll), JSON.stringify(entries)));
}

/**
 * @param {Readonly<Ballots>} state
 * @param {Poll} poll
 * @returns {Ballot[]}
 */
function unsent(state, poll) {
  const sent = entriesOf(state, poll).filter((entry) => !mayRepeat(entry));
  return (poll.ballots ?? []).filter(({ number }) => !sent.some((entry) => entry.number === number));
}

/**
 * Returns the ballots that the user can still cast.
 * @param {Readonly<Ballots>} state
 * @param {Poll} poll
 */
export const blankBallots = (state, poll) => (poll.state === "open" ? unsent(state, poll).filter((b) => !b.cast) : []);

/**
 * @param {Readonly<Ballots>} state
 * @param {Poll} poll
 * @returns {import("./receipts.js").Receipt[]}
 */
export const receiptsOf = (state, poll) =>
  entriesOf(state, poll).flatMap(({ receipt: code, choice }) => (code && choice !== undefined ? { code, choice } : []));

/** @type {(state: Readonly<Ballots>, poll: Poll) => Entry[]} */
const pending = (state, poll) => entriesOf(state, poll).filter((entry) => entry.state === "pending");

/** @type {(state: Readonly<Ballots>, poll: Poll) => Entry[]} Returns the pending ballots that wait for a retry. */
export const stalled = (state, poll) => pending(state, poll).filter((entry) => !state.sending.has(entry));

/** @type {(state: Readonly<Ballots>, poll: Poll) => boolean} Reports whether a ballot's first attempt has failed. */
export const isUnconfirmed = (state, poll) => pending(state, poll).some((entry) => state.sending.get(entry) !== "first");

/**
 * Says what has become of the user's ballots. While they hold a blank one, it does not confirm the others: that line
 * would stand below the blank ballot, and be taken for its confirmation.
 * @param {Readonly<Ballots>} state
 * @param {Poll} poll
 * @returns {string[]}
 */
export function describeBallots(state, poll) {
  if (poll.outcome === "cancelled") return [];
  const entries = entriesOf(state, poll), blank = blankBallots(state, poll), held = poll.ballots?.length ?? 0;
  const unconfirmed = entries.filter((entry) => entry.state !== "counted");
  const elsewhere = unsent(state, poll).filter(({ cast }) => cast);
  /** @type {(proxyFor: string | undefined, text: string) => string} */
  const about = (proxyFor, text) =>
    (needsLegend(state, poll, proxyFor) ? t("actionOn", { action: legendOf(poll, proxyFor), name: text }) : text);
  return [
    ...(blank.length ? unconfirmed : entries).map((entry) => about(entry.proxyFor, describeEntry(state, poll, entry))),
    ...(blank.length ? [] : elsewhere).map((ballot) => about(ballot.proxy_for, t("voteCastElsewhere"))),
    blank.length > 0 && blank.length < held
      ? t("voteStillBlank", { names: blank.map((ballot) => legendOf(poll, ballot.proxy_for)).join(", ") }) : "",
    poll.state === "open" && held === 0 ? t("error_no_ballot") : "",
    poll.state === "closing" ? t("voteCounting") : "",
  ].filter(Boolean);
}

/** @type {(state: Readonly<Ballots>, poll: Poll, proxyFor?: string) => boolean} */
const needsLegend = (state, poll, proxyFor) => Boolean(proxyFor) || (poll.ballots ?? entriesOf(state, poll)).length > 1;

/**
 * @param {Poll} poll
 * @param {string} [name] of the member who has given the ballot as a proxy
 */
export const legendOf = ({ kind }, name) =>
  (name ? t("voteProxyBallot", { name }) : t(kind === "quick" ? "pollOwnAnswer" : "voteOwnBallot"));

/**
 * @param {Readonly<Ballots>} state
 * @param {Poll} poll
 * @param {Entry} entry
 */
function describeEntry(state, poll, entry) {
  const labelled = needsLegend(state, poll, entry.proxyFor);
  return t({
    pending: state.sending.has(entry) ? "voteSending" : "voteUnconfirmed",
    counted: poll.kind === "quick" ? "pollAnswered" : labelled ? "voteBallotCounted" : "voteCounted",
    refused: mayRepeat(entry) ? "voteRefused" : `error_${entry.error}`,
  }[entry.state]);
}

/**
 * Its field "choice" is what the user has selected, until the ballot has arrived.
 * @param {Poll} poll
 * @param {Pick<Ballot, "number">} ballot
 * @returns {Form}
 */
export const ballotForm = (poll, { number }) => ({ key: `${DRAFT_PREFIX}${keyOf(poll)} ${number}`, stored: {} });

/**
 * Sends the selected choice. A ballot that is pending keeps its own, because the server may have it already.
 * @param {Ballots} state
 * @param {Poll} poll
 * @param {Ballot} ballot
 * @param {string} nonce random
 */
export function castBallot(state, poll, ballot, nonce) {
  const { number, proxy_for: proxyFor } = ballot, { choice } = valuesOf(state, ballotForm(poll, ballot));
  if (choice === undefined || !unsent(state, poll).some((other) => other.number === number)) return;
  /** @type {Entry} */
  const entry = { number, proxyFor, state: "pending", content: { choice: Number(choice), nonce } };
  putEntry(state, poll, entry);
  send(state, poll, entry, "first");
}

/**
 * Sends the pending ballots again. The server also answers for a vote that has closed since.
 * @param {Ballots} state
 * @param {Poll} poll
 */
export function retryBallots(state, poll) {
  for (const entry of stalled(state, poll)) send(state, poll, entry, "retry");
}

/**
 * @param {Ballots} state
 * @param {Poll} poll
 * @param {Entry} entry
 * @param {"first" | "retry"} attempt
 */
function send(state, poll, entry, attempt) {
  const { number, proxyFor, content } = entry;
  /** @param {AgendaIO} io */
  async function post({ client }) {
    await client.post(`/polls/${poll.id}/ballot`, { number, ...content });
    return poll.kind === "secret" && content ? { receipt: await receiptOf(content.nonce), choice: content.choice } : {};
  }
  /** @type {(later: Ballots, outcome: Entry) => void} */
  function ended(later, outcome) {
    later.sending = new Map([...later.sending].filter(([other]) => other !== entry));
    if (outcome !== entry) putEntry(later, poll, outcome);
    if (outcome !== entry && !mayRepeat(outcome)) discardDraft(later, ballotForm(poll, entry));
  }
  state.sending = new Map(state.sending).set(entry, attempt);
  runTask(state, post,
    (later, evidence) => ended(later, { number, proxyFor, state: "counted", ...evidence }),
    (later, err) => ended(later, isTransient(err) ? entry : { number, proxyFor, state: "refused", error: codeOf(err) }));
}

/**
 * Drops the selected choices that can no longer be cast. The user learns of those that the closing has overtaken.
 * @param {Ballots} state with a new current poll
 * @param {Poll | null} before the previous one
 */
export function settleChoices(state, before) {
  const { current } = state, open = current?.state === "open" ? current : undefined;
  if (before && (!open || keyOf(open) !== keyOf(before))) {
    for (const { number, proxy_for: proxyFor } of blankBallots(state, before)) {
      const chosen = isChanged(state, ballotForm(before, { number }));
      if (chosen) putEntry(state, before, { number, proxyFor, state: "refused", error: "not_cast" });
    }
  }
  const kept = open?.ballots?.filter(({ cast }) => !cast).map((ballot) => ballotForm(open, ballot).key) ?? [];
  for (const key of Object.keys(state.drafts)) {
    if (key.startsWith(DRAFT_PREFIX) && !kept.includes(key)) discardDraft(state, { key });
  }
}
