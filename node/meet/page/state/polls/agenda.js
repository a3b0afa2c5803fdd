// @ts-check
// A meeting's prepared polls and earlier results, and the requests about them, both in a call and outside it.
import { failure, t } from "../../../../web/page/i18n.js";
import { poll as keepReading, readAgain } from "../loop/polling.js";
import { fail, runTask } from "../loop/tasks.js";
import { keyOf } from "./results.js";

/** @import { MeetingClient } from "../../client/api.js" */
/** @import { Base } from "../loop/tasks.js" */
/** @import { Poll } from "./results.js" */

/**
 * @typedef {{current: Poll | null, earlier?: boolean, others?: Poll[]}} Overview the response of the route /polls
 *
 * @typedef {object} AgendaParts
 * @property {Poll | null} current in a call: the poll that was opened last, which is not among polls
 * @property {Poll[]} polls the prepared ones, and then the others from the latest on
 * @property {boolean} listed polls is complete
 * @property {ReadonlyMap<string, {poll?: Poll, error?: string}>} lists by the vote's key, once they are wanted
 *
 * @typedef {Base<any> & AgendaParts} Agenda
 * @typedef {{client: MeetingClient}} AgendaIO
 */

/** The name of the poller that reads the route /polls. */
export const OVERVIEW = "polls";

/** @returns {AgendaParts} */
export const initialAgenda = () => ({ current: null, polls: [], listed: false, lists: new Map() });

/**
 * @param {Agenda} state
 * @param {Poll[]} polls in the server's order
 */
export function setPolls(state, polls) {
  state.polls = [...polls.filter(({ opened }) => !opened), ...polls.filter(({ opened }) => opened).reverse()];
}

/** @param {Readonly<Agenda>} state */
export const knownPolls = ({ current, polls }) => (current ? [current, ...polls] : polls);

/**
 * Returns a poll as the server last reported it.
 * @param {Readonly<Agenda>} state
 * @param {Poll} poll as a dialog got it when it opened
 */
export const latestOf = (state, poll) => knownPolls(state).find((other) => keyOf(other) === keyOf(poll)) ?? poll;

/** @param {Agenda} state */
export const refresh = (state) => readAgain(state, OVERVIEW);

/**
 * A refusal usually means that another host has changed something, so this reads the polls again.
 * @param {Agenda} state
 * @param {unknown} err
 */
export function refused(state, err) {
  refresh(state);
  fail(state, err);
}

/**
 * @param {Agenda} state
 * @param {string} method
 * @param {string} route
 */
function command(state, method, route) {
  const body = method === "POST" ? {} : undefined;
  runTask(state, (/** @type {AgendaIO} */ { client }) => client.request(method, route, { body }), refresh, refused);
}

/** @type {(state: Agenda, poll: Poll) => void} */
export const closePoll = (state, { id }) => command(state, "POST", `/polls/${id}/close`);

/** @type {(state: Agenda, poll: Poll) => void} */
export const cancelPoll = (state, { id }) => command(state, "POST", `/polls/${id}/cancel`);

/**
 * The server refuses if a poll that the user sees as prepared has a result by now.
 * @type {(state: Agenda, poll: Poll) => void}
 */
export const removePoll = (state, { id, opened }) => command(state, "DELETE", `/polls/${id}${opened ? "" : "?draft"}`);

/**
 * @param {Readonly<Agenda>} state
 * @param {Poll} vote
 */
export const listsOf = ({ lists }, vote) => lists.get(keyOf(vote));

/**
 * @param {Agenda} state
 * @param {Poll} vote
 * @param {{poll?: Poll, error?: string}} lists
 */
function setLists(state, vote, lists) {
  state.lists = new Map(state.lists).set(keyOf(vote), lists);
}

/**
 * @param {Agenda} state
 * @param {Poll} vote a closed one
 */
export function wantLists(state, vote) {
  if (!listsOf(state, vote)) setLists(state, vote, {});
}

/**
 * The reconciler that reads the wanted lists until they have arrived.
 * @param {Agenda} state
 */
export function readLists(state) {
  for (const vote of knownPolls(state)) {
    const lists = listsOf(state, vote);
    if (!lists || lists.poll) continue;
    keepReading(state, `lists ${keyOf(vote)}`, {
      read: (/** @type {AgendaIO} */ { client }) => client.request("GET", `/polls/${vote.id}`),
      // A node that is behind still has the vote open, without its lists.
      received: (later, poll) => setLists(later, vote, poll.state === "closed" ? { poll } : { error: t("voteCounting") }),
      failed: (later, err) => setLists(later, vote, { error: failure(err) }),
    });
  }
}
