// @ts-check
// Polls and votes during a call: the one that was opened last, and the notice that leads to it.
import { tabMemory } from "../../../../web/page/browser/storage.js";
import { t } from "../../../../web/page/i18n.js";
import { isDue } from "../../../../web/page/state/effects.js";
import { closePanel, cue } from "../../../../web/page/state/extension.js";
import { announcedInCall, initialInCall, loopInCall, pollInCall, updateCall } from "../loop/incall.js";
import { draftScope } from "../loop/loop.js";
import { moderates } from "../role.js";
import { OVERVIEW, initialAgenda, knownPolls, listsOf, readLists, setPolls, wantLists } from "./agenda.js";
import { blankBallots, initialBallots, isUnconfirmed, receiptsOf, retryBallots, settleChoices } from "./ballots.js";
import { missingBallots } from "./closing.js";
import { settleEdits } from "./draft.js";
import { NO_PROPOSAL } from "./electorate.js";
import { isCounted } from "./receipts.js";
import { describeLostTicks, hasTicks, settleTicks, ticked } from "./recorder.js";
import { keyOf } from "./results.js";
import { dropOpenedTerms } from "./terms.js";

/** @import { InCall } from "../loop/incall.js" */
/** @import { Overview } from "./agenda.js" */
/** @import { Ballots } from "./ballots.js" */
/** @import { Poll } from "./results.js" */

/**
 * @typedef {object} PollParts
 * @property {import("./electorate.js").Proposal} proposal
 * @property {boolean} earlier the user may see other polls than the current one
 * @property {number} newResultUntil while it has just closed, and the user has not seen that; otherwise 0
 * @property {number} outdated counts the latest responses that were older than what the page knew
 * @property {boolean} boardOpen
 *
 * @typedef {InCall<any> & Ballots & PollParts} PollsState
 */

/** The ID of the side panel. */
export const POLLS_PANEL = "polls";
/** In ms: how long the notice of a result stays. */
const RESULT_TIME = 30_000;
/** After this many responses with an earlier poll, the user can no longer see the later one, as after a demotion. */
const OUTDATED_LIMIT = 3;

/** @param {Poll | null} poll */
const isRunning = (poll) => Boolean(poll && poll.state !== "closed");

/** @type {(a: Poll | null, b: Poll | null) => boolean} */
const isSame = (a, b) => Boolean(a && b && keyOf(a) === keyOf(b));

/**
 * A node that is behind would bring back an earlier poll, or reopen this one.
 * @param {Poll | null} received
 * @param {Poll | null} known
 */
function isOutdated(received, known) {
  if (isRunning(known)) return Date.parse(received?.opened ?? "") < Date.parse(known?.opened ?? "");
  return isSame(received, known) && isRunning(received);
}

/** @param {Readonly<PollsState>} state */
export const isHost = ({ call }) => call.room.self.role === "host";

/** @param {Readonly<PollsState>} state */
const isShown = ({ call }) => call.panel === POLLS_PANEL;

/**
 * Reports whether the panel has anything for the user.
 * @param {Readonly<PollsState>} state
 */
export const isAvailable = (state) => moderates(state) || state.current !== null || state.earlier;

/**
 * Returns whether the user's secret ballots are in a published result, or undefined if there is nothing to compare.
 * @param {Readonly<PollsState>} state
 * @param {Poll} poll
 */
export function isVerified(state, poll) {
  const own = receiptsOf(state, poll), published = listsOf(state, poll)?.poll;
  return published && own.length > 0 && poll.outcome !== "cancelled" ? isCounted(published, own) : undefined;
}

/**
 * Returns what the user must learn about something that they have entered, or "".
 * @param {Readonly<PollsState>} state
 */
function warningOf(state) {
  const { current } = state;
  if (current && isUnconfirmed(state, current)) return t("voteUnconfirmed");
  if (current && isVerified(state, current) === false) return t("voteAltered");
  const lost = knownPolls(state).find((vote) => vote.state === "closed" && describeLostTicks(state, vote));
  return lost ? t("voteTicksLostNotice", { question: lost.question }) : "";
}

/**
 * Returns what leads to the panel while it is closed.
 * @param {Readonly<PollsState>} state
 * @returns {{text: string, label: string, level: "info" | "wait"} | undefined}
 */
export function noticeOf(state) {
  if (isShown(state)) return undefined;
  const { current } = state, warning = warningOf(state), label = t("pollShow");
  if (warning) return { text: warning, label, level: "wait" };
  if (!current) return undefined;
  const { kind, question, outcome } = current, quick = kind === "quick";
  if (blankBallots(state, current).length > 0) {
    const text = t(quick ? "pollIsOpen" : "voteIsOpen", { question });
    return { text, label: t(quick ? "pollAnswer" : "voteCast"), level: "info" };
  }
  if (current.state === "open" && moderates(state)) return { text: t("pollStillOpen", { question }), label, level: "info" };
  const result = outcome ? t("actionOn", { action: t(`decision_${outcome}`), name: question })
    : t("pollHasResult", { question });
  return state.newResultUntil ? { text: result, label, level: "info" } : undefined;
}

/**
 * Says what has not reached the server, and would not if the user left.
 * @param {Readonly<PollsState>} state
 * @returns {string[]}
 */
export function ownPendingInPolls(state) {
  const { current } = state, n = current ? ticked(state, current).length : 0;
  return [
    ...n > 0 ? [t("voteTicksUnsaved", { n })] : [],
    ...current && isUnconfirmed(state, current) ? [t("voteUnconfirmed")] : [],
  ];
}

/**
 * Says what the end of the meeting would cut short, because the server then closes the open poll.
 * @param {Readonly<PollsState>} state
 * @returns {string[]}
 */
export function pendingAtEnd(state) {
  const { current } = state;
  if (current?.state !== "open") return [];
  return [t("pollStillOpen", { question: current.question }), ...missingBallots(state, current)];
}

/**
 * The server has announced a change.
 * @param {PollsState} state
 */
export const pollsAnnounced = (state) => announcedInCall(state, OVERVIEW);

/**
 * @param {PollsState} state
 * @param {boolean} open
 */
export function setBoardOpen(state, open) {
  state.boardOpen = open;
}

/**
 * @param {PollsState} state
 * @param {Overview} overview
 * @param {boolean} listed it has the other polls
 */
function receive(state, { current, earlier = false, others = [] }, listed) {
  const before = state.current, same = isSame(current, before);
  state.outdated = isOutdated(current, before) ? state.outdated + 1 : 0;
  if (state.outdated > 0 && (same || state.outdated <= OUTDATED_LIMIT)) return;
  Object.assign(state, { current, earlier, listed });
  setPolls(state, others);
  if (!same) state.newResultUntil = 0;
  if (same && isRunning(before) && !isRunning(current)) state.newResultUntil = state.now + RESULT_TIME;
  if (!same && current?.ballots?.some(({ cast }) => !cast)) updateCall(state, cue, "knock");
  settleChoices(state, before);
  for (const poll of knownPolls(state)) retryBallots(state, poll);
}

/**
 * Only the longer response has a running vote's roll, and the earlier vote to which ticks may belong. Nothing announces
 * a ballot, or a poll that another host prepares.
 * @param {PollsState} state
 */
function readOverview(state) {
  const { current } = state, running = isRunning(current), looking = isShown(state) || state.boardOpen;
  const all = looking || hasTicks(state) || (running && moderates(state));
  pollInCall(state, OVERVIEW, {
    route: all ? "/polls?all" : "/polls",
    watching: (looking && (running || moderates(state))) || Boolean(current && isUnconfirmed(state, current)),
    received: (later, overview) => receive(later, overview, all),
  });
}

/** @param {PollsState} state */
function followPanel(state) {
  if (isShown(state) || isDue(state, state.newResultUntil)) state.newResultUntil = 0;
  if (isShown(state) && !isAvailable(state)) updateCall(state, closePanel);
}

/**
 * Asks for the lists in which the user's confirmed secret ballots must be.
 * @param {PollsState} state
 */
function verifyReceipts(state) {
  for (const poll of knownPolls(state)) {
    if (poll.state === "closed" && receiptsOf(state, poll).length > 0) wantLists(state, poll);
  }
}

/**
 * @param {Pick<import("../context.js").MeetingContext, "client" | "meeting" | "session">} context
 * @param {import("../../../../web/page/state/extension.js").CallStore} call
 * @param {import("./files.js").FileIO["saveFile"]} saveFile
 */
export function startPolls(context, call, saveFile) {
  /** @type {PollsState} */
  const initial = {
    ...initialInCall(call), ...initialAgenda(), ...initialBallots(tabMemory),
    proposal: NO_PROPOSAL, earlier: false, newResultUntil: 0, outdated: 0, boardOpen: false,
  };
  return loopInCall(initial, {
    io: { client: context.client, meeting: context.meeting, call, saveFile, memory: tabMemory },
    drafts: draftScope(context, "polls"),
    reconcilers: [settleTicks, settleEdits, dropOpenedTerms, verifyReceipts, followPanel, readOverview, readLists],
  });
}
