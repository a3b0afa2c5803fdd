// @ts-check
// The visitor's session with the service, which can end at any time, and the ways to change who they are.
import { isDue } from "../../../web/page/state/effects.js";
import { ServiceLoop } from "./loop/loop.js";
import { initialBase, runTask } from "./loop/tasks.js";

/** @import { Session } from "../client/api.js" */

/**
 * @typedef {object} IO
 * @property {typeof import("../client/api.js").request} request
 * @property {(url: string) => void} depart forgets the user's drafts, and loads another page
 *
 * @typedef {object} Account
 * @property {Session | null} session null until it has loaded
 * @property {boolean} lapsed the user was signed in, and no longer is
 * @property {boolean} watched the user can see the header
 * @property {boolean} checking
 * @property {number} checkAt when to read the session again, or Infinity
 *
 * @typedef {import("./loop/tasks.js").Base<IO> & Account} State
 */

/** In ms. Nothing announces that a session has expired, or has been ended elsewhere. */
const CHECK_INTERVAL = 10_000;

/**
 * @param {IO} io
 * @returns {Promise<Session>}
 */
const readSession = ({ request }) => request("GET", "/m/api/session");

/**
 * @param {State} state
 * @param {Session | null} session
 */
function takeSession(state, session) {
  const lapsed = !session?.user && (state.lapsed || Boolean(state.session?.user));
  // A guest's page does not poll, because an audience can have thousands of them.
  const checkAt = Math.min(state.checkAt, session?.user || lapsed ? state.now + CHECK_INTERVAL : Infinity);
  Object.assign(state, { session, lapsed, checkAt, checking: false });
}

/**
 * Later screens take the session that the page has, because its node may have failed since.
 * @param {State} state
 */
export function loadSession(state) {
  if (!state.session) runTask(state, readSession, takeSession);
}

/**
 * The user has returned, perhaps from signing in or out elsewhere.
 * @param {State} state
 */
export function checkSession(state) {
  if (state.session?.provider) state.checkAt = state.now;
}

/**
 * @param {State} state
 * @param {boolean} watched
 */
export function watchAccount(state, watched) {
  state.watched = watched;
  if (watched && state.session?.user) checkSession(state);
}

/** @param {State} state */
function followSession(state) {
  if (!state.watched || state.checking || !isDue(state, state.checkAt)) return;
  Object.assign(state, { checking: true, checkAt: Infinity });
  runTask(state, readSession, takeSession, (later) => takeSession(later, later.session));
}

/**
 * Returns what tells users apart, or "" for a guest.
 * @param {Readonly<State>} state
 */
export const userOf = ({ session }) => session?.user?.email || session?.user?.name || "";

/**
 * Reports whether to open the screen again now that the user has changed. An expired sign-in leaves drafts on screen,
 * and nothing interrupts a call or turns the camera on after one.
 * @param {Readonly<State>} state
 * @param {import("../join.js").JoinPhase} phase
 * @param {boolean} drafts the tab has some
 */
export const mustReopen = ({ lapsed }, phase, drafts) => (phase ? phase === "lobby" : !(lapsed && drafts));

/** @param {State} state */
export function signOut(state) {
  runTask(state, ({ request }) => request("POST", "/auth/signout"),
    (later, { redirect }) => runTask(later, ({ depart }) => depart(redirect)));
}

/**
 * Removes the cookie of a host link, for a host who leaves a shared computer.
 * @param {State} state
 * @param {string} meeting its ID
 */
export function forgetHostLink(state, meeting) {
  runTask(state, ({ request }) => request("POST", `/m/api/meetings/${meeting}/forget`));
}

/**
 * @param {IO} io
 * @param {AbortSignal} signal
 * @returns {ServiceLoop<State>}
 */
export function startAccount(io, signal) {
  /** @type {State} */
  const initial = { ...initialBase(), session: null, lapsed: false, watched: true, checking: false, checkAt: Infinity };
  return new ServiceLoop(initial, { io, signal, reconcilers: [followSession] });
}
