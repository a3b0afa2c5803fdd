// @ts-check
// Keeps a part of the state up to date with the server. A reconciler says what it wants to read, at every step.
import { isDue } from "../../../../web/page/state/effects.js";
import { POLL_INTERVAL } from "../../client/api.js";
import { runTask } from "./tasks.js";

/** @import { Base, IOOf } from "./tasks.js" */

/**
 * @typedef {object} Poller
 * @property {string} key
 * @property {number} requested the number of the last request
 * @property {number} shown responses up to this number are outdated, so that a slow one cannot undo a later change
 * @property {number} answeredAt when the last request ended, or Infinity while it runs
 * @property {number} announcedAt when to read an announced change, or Infinity
 * @property {boolean} unsure the last request failed, or its node may not have had the announced change yet
 */

/** @type {Poller} */
const NEW = { key: "", requested: 0, shown: 0, answeredAt: -Infinity, announcedAt: Infinity, unsure: false };

/**
 * @param {Base<any>} state
 * @param {string} name
 * @param {Partial<Poller>} changes
 */
function change(state, name, changes) {
  state.pollers = { ...state.pollers, [name]: { ...NEW, ...state.pollers[name], ...changes } };
}

/**
 * Reads something immediately, and then at an interval. Call it from a reconciler.
 * @template {Base<any>} State
 * @template Response
 * @param {State} state
 * @param {string} name unique in the state
 * @param {object} subject
 * @param {string} [subject.key] what the response depends on. A new one is read immediately, and "" is not read.
 * @param {number} [subject.interval] in ms after a response; Infinity reads once
 * @param {(io: IOOf<State>) => Promise<Response>} subject.read
 * @param {(state: State, response: Response) => void} subject.received
 * @param {(state: State, err: unknown) => void} [subject.failed] the read is retried in any case
 */
export function poll(state, name, { key = name, interval = POLL_INTERVAL, read, received, failed }) {
  const before = state.pollers[name] ?? NEW;
  if (key !== before.key) change(state, name, { key, shown: before.requested, answeredAt: -Infinity, unsure: true });
  if (!key) return;
  const { requested, answeredAt, announcedAt, unsure } = state.pollers[name];
  const regularAt = answeredAt === -Infinity ? answeredAt : answeredAt + (unsure ? POLL_INTERVAL : interval);
  if (answeredAt === Infinity || !isDue(state, Math.min(announcedAt, regularAt))) return;
  const number = requested + 1, announced = announcedAt < Infinity;
  change(state, name, { requested: number, answeredAt: Infinity, announcedAt: Infinity });
  /** @type {(later: State, unsure: boolean) => boolean} returns whether the outcome is news */
  const ended = (later, unsure) => {
    const poller = later.pollers[name];
    if (number === poller.requested && poller.answeredAt === Infinity) {
      change(later, name, { answeredAt: later.now, unsure });
    }
    return number > poller.shown;
  };
  runTask(state, read, (later, response) => {
    if (!ended(later, announced)) return;
    change(later, name, { shown: number });
    received(later, response);
  }, (later, err) => ended(later, true) && failed?.(later, err));
}

/**
 * Reads in this step, because the user has changed something. Their action ends with the response.
 * @param {Base<any>} state
 * @param {string} name
 */
export function readAgain(state, name) {
  change(state, name, { shown: state.pollers[name]?.requested ?? 0, answeredAt: -Infinity });
}

/**
 * The server has announced a change. It is read after any running request, so announcements cannot pile requests up.
 * @param {Base<any>} state
 * @param {string} name
 * @param {number} [delay] in ms
 */
export function readAnnounced(state, name, delay = 0) {
  change(state, name, { announcedAt: Math.min(state.pollers[name]?.announcedAt ?? Infinity, state.now + delay) });
}
