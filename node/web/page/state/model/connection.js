// @ts-check
// The part of the model that decides when to connect, when to ask for a new token, and when a call is over.
import { NODE_FAILURES } from "../../client/failures.js";
import { Reason } from "../../client/messages.js";

/** @import { Effect, Event, Failure, State } from "./model.js" */

/**
 * @typedef {object} Connection
 * @property {"idle" | "joining" | "connected" | "reconnecting"} phase
 * @property {boolean} busy an attempt to connect or to renew the token is running
 * @property {boolean} resumable
 * @property {boolean} renewable the page can ask for another token
 * @property {boolean} needsToken
 * @property {boolean} waiting a host must admit the user again
 * @property {number} lostAt when the user was last connected, or asked to join
 * @property {number} retryAt
 * @property {number} failures consecutive ones
 * @property {number} refusals of tokens, since the last success
 * @property {number} urlsLeft attempts that remain for the first join
 * @property {number} mediaAttemptsLeft the same, for joins whose media did not connect
 *
 * @typedef {{type: "join", urls: number, nodes: number, renewable: boolean}
 *   | {type: "connected" | "renewed" | "waiting" | "online" | "leave"}
 *   | {type: "lost", rejoin?: boolean}
 *   | {type: "dismissed", why: Failure}
 *   | {type: "failed", why: Failure, random: number}} ConnectionEvent random is from 0 to 1
 */

/** The longest wait after each failure in ms. Pages wait for at least half of it, so that they do not return together. */
const RETRY_INTERVALS = [300, 1200, 2700, 5000];
/** In ms. A waiting room forgets those who stop asking. */
const ADMISSION_INTERVAL = 2000;
/** In ms. A laptop that is opened the next morning must not enter the next meeting on the same link. */
export const RETURN_TIMEOUT = 8 * 3600_000;
/** The nodes to try before the user is told that the network blocks media. */
const MEDIA_ATTEMPT_LIMIT = 3;
/** In ms: how long a first join waits while the servers are busy, as when a whole audience arrives. */
const BUSY_TIMEOUT = 120_000;
const REFUSAL_LIMIT = 4;
/** The reasons for a disconnection that nobody intended. */
const ACCIDENTS = [Reason.SERVER_SHUTDOWN, Reason.STATE_MISMATCH, Reason.SIGNAL_CLOSE, Reason.CONNECTION_TIMEOUT, Reason.MEDIA_FAILURE];

/** @returns {Connection} */
export const idleConnection = () => ({
  phase: "idle", busy: false, resumable: false, renewable: false, needsToken: false, waiting: false,
  lostAt: 0, retryAt: 0, failures: 0, refusals: 0, urlsLeft: 0, mediaAttemptsLeft: 0,
});

/** @param {Failure} why */
const isAccident = ({ kind, text }) => kind === "left" && ACCIDENTS.includes(Number(text));

/**
 * @param {State} state
 * @param {Event} event
 * @param {Effect[]} effects
 */
export function applyToConnection(state, event, effects) {
  const { connection, now } = state;
  /** @param {Partial<Connection>} changes */
  const set = (changes) => Object.assign(connection, changes);
  if (connection.phase === "idle" && event.type !== "join") return;
  switch (event.type) {
    case "join":
      state.view = "call";
      set({ phase: "joining", lostAt: now, renewable: event.renewable, urlsLeft: event.urls, mediaAttemptsLeft: Math.min(event.nodes, MEDIA_ATTEMPT_LIMIT) });
      break;
    case "connected":
      set({ phase: "connected", busy: false, resumable: true, failures: 0, refusals: 0 });
      break;
    case "lost":
      if (event.rejoin) connection.resumable = false;
      if (connection.phase === "connected") set({ phase: "reconnecting", lostAt: now, retryAt: now });
      break;
    case "online":
      set({ retryAt: now, failures: 0 });
      break;
    case "renewed":
      set({ busy: false, needsToken: false, waiting: false });
      break;
    case "waiting":
      set({ busy: false, waiting: true, retryAt: now + ADMISSION_INTERVAL });
      break;
    case "failed": {
      connection.busy = false;
      const retry = (connection.phase === "joining" ? retryJoin : retryReturn)(connection, event, now);
      if (!retry) end(state, event.why, effects);
      break;
    }
    case "dismissed":
      if (isAccident(event.why)) applyToConnection(state, { type: "lost", rejoin: true }, effects);
      else end(state, event.why, effects);
      break;
    case "leave":
      end(state, null, effects);
  }
}

/**
 * @param {Connection} connection
 * @param {number} random
 * @param {number} now
 */
function backOff(connection, random, now) {
  const longest = RETRY_INTERVALS[Math.min(connection.failures++, RETRY_INTERVALS.length - 1)];
  connection.retryAt = now + longest * (1 + random) / 2;
}

/**
 * The first join gives up soon, because the user is waiting at the form and can act on the reason. Only a busy server
 * is waited for.
 * @param {Connection} connection
 * @param {{why: Failure, random: number}} failure
 * @param {number} now
 */
function retryJoin(connection, { why: { kind }, random }, now) {
  if (kind === "busy" && connection.urlsLeft <= 1) {
    backOff(connection, random, now);
    return now - connection.lostAt < BUSY_TIMEOUT;
  }
  return kind === "media" ? --connection.mediaAttemptsLeft > 0 : NODE_FAILURES.includes(kind) && --connection.urlsLeft > 0;
}

/**
 * @param {Connection} connection
 * @param {{why: Failure, random: number}} failure
 * @param {number} now
 */
function retryReturn(connection, { why, random }, now) {
  const refused = why.kind === "token" || why.kind === "missing";
  if (refused && connection.refusals++ === 0) connection.failures = 0;
  if (refused || why.kind === "media" || why.kind === "left" || why.kind === "unexpected") connection.resumable = false;
  connection.needsToken ||= refused;
  connection.waiting = false;
  backOff(connection, random, now);
  return refused ? connection.renewable && connection.refusals < REFUSAL_LIMIT : why.kind !== "left" || isAccident(why);
}

/**
 * @param {State} state
 * @param {Failure | null} why
 * @param {Effect[]} effects
 */
function end(state, why, effects) {
  Object.assign(state, { view: "closed", connection: idleConnection() });
  for (const input of Object.values(state.inputs)) Object.assign(input, { allowed: true, problem: "" });
  effects.push({ type: "end", why });
}

/**
 * @param {State} state
 * @param {Effect[]} effects
 */
export function reconcileConnection(state, effects) {
  const { connection, now } = state;
  if (connection.phase === "idle" || connection.phase === "connected") return;
  if (now - connection.lostAt >= RETURN_TIMEOUT) return end(state, { kind: "awayTooLong" }, effects);
  if (connection.busy || now < connection.retryAt) return;
  connection.busy = true;
  effects.push(connection.needsToken ? { type: "renew" } : { type: "connect", resume: connection.resumable });
}
