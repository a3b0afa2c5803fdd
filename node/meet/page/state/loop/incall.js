// @ts-check
// What a feature of the service needs in a call: a copy of the call's public state, and polling that suits a crowd.
import { viewOfCall } from "../../../../web/page/state/extension.js";
import { POLL_INTERVAL, POLL_TIMEOUT } from "../../client/api.js";
import { ServiceLoop } from "./loop.js";
import { poll, readAnnounced } from "./polling.js";
import { initialBase, runTask } from "./tasks.js";

/** @import { CallState, CallStore, CallView } from "../../../../web/page/state/extension.js" */
/** @import { MeetingClient } from "../../client/api.js" */
/** @import { Options } from "./loop.js" */
/** @import { Base } from "./tasks.js" */

/** @typedef {{client: MeetingClient, call: CallStore}} CallIO */

/**
 * @template {CallIO} [IO=CallIO]
 * @typedef {Base<IO> & {call: CallView}} InCall
 */

/** In ms. The server announces changes, so this only makes up for a lost announcement. */
const IDLE_INTERVAL = 30_000;
/** In ms for each participant, so that an audience of any size sends at most 100 regular requests a second. */
const CROWD_INTERVAL = 10;
/** In ms for each participant: the time over which an audience spreads its requests after an announcement. */
const CROWD_SPREAD = 0.5;

/**
 * @param {CallStore} call
 * @returns {InCall<any>}
 */
export const initialInCall = (call) => ({ ...initialBase(), call: viewOfCall(call.state) });

/**
 * Starts a loop that lasts as long as the call, and takes a step whenever state.call changes.
 * @template {InCall<any>} State
 * @param {State} initial
 * @param {Omit<Options<State>, "signal"> & {io: CallIO}} options
 */
export function loopInCall(initial, options) {
  const { call } = options.io, loop = new ServiceLoop(initial, { ...options, signal: call.signal });
  let shown = initial.call;
  const follow = () => {
    const view = viewOfCall(call.state, shown);
    if (view === shown) return;
    shown = view;
    loop.update((state) => { state.call = view; });
  };
  call.subscribe(follow);
  follow(); // the first step may have changed the call
  return loop;
}

/**
 * Asks for a transition of the call, one of those that state/extension.js exports.
 * @template {unknown[]} Args
 * @param {InCall<any>} state
 * @param {(state: CallState, ...args: Args) => unknown} transition
 * @param {Args} args
 */
export function updateCall(state, transition, ...args) {
  runTask(state, (/** @type {CallIO} */ { call }) => call.update(transition, ...args));
}

/** @param {InCall<any>} state */
const crowdOf = ({ call: { room } }) => (room.self.role ? 0 : room.count);

/**
 * Keeps a route's response up to date. Call it from a reconciler. It ignores errors, because the call itself reports a
 * lost connection.
 * @template {InCall<any>} State
 * @param {State} state
 * @param {string} name
 * @param {object} subject
 * @param {string} subject.route "" while there is nothing to read
 * @param {boolean} [subject.watching] the user looks at something whose changes are not announced
 * @param {(state: State, response: any) => void} subject.received
 */
export function pollInCall(state, name, { route, watching = false, received }) {
  const { self, recovering } = state.call.room;
  poll(state, name, {
    // After an outage, Chromium makes new requests wait for the connection attempts that earlier ones have left
    // behind. TCP retries those ever more rarely, so the page would be without the server for up to a minute.
    key: route && !recovering ? [route, self.sid, self.role, watching].join() : "",
    interval: Math.max(watching ? POLL_INTERVAL : IDLE_INTERVAL, crowdOf(state) * CROWD_INTERVAL),
    read: (/** @type {CallIO} */ { client }) => client.request("GET", route, { timeout: POLL_TIMEOUT }),
    received,
  });
}

/**
 * The server has announced a change to the whole room.
 * @param {InCall<any>} state
 * @param {string} name as for pollInCall
 */
export function announcedInCall(state, name) {
  readAnnounced(state, name, state.random * crowdOf(state) * CROWD_SPREAD);
}
