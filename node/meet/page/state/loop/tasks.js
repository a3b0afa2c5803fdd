// @ts-check
// How a transition of the service asks for I/O, and so stays pure. It is the only way: see loop.js.
import { draftArrived, submissionOf } from "../../../../web/page/state/drafts.js";

/** @import { Drafts, Fields, Form } from "../../../../web/page/state/drafts.js" */

/**
 * @template IO
 * @typedef {object} Task
 * @property {(io: IO) => unknown} run does the I/O. It neither reads nor changes the state.
 * @property {(state: any, result: any) => void} [done] is a transition
 * @property {(state: any, err: unknown) => void} [failed] is a transition. Without it, or if it throws, the action fails.
 */

/**
 * @template IO what the tasks may use, such as the meeting's client
 * @typedef {object} Base the part that every state of the service has
 * @property {number} now the time of the last step in ms, on a monotonic clock
 * @property {number} serverTime the same moment on the node's clock, in Unix ms
 * @property {number} random from 0 to 1, and new at each step. It is not for secrets.
 * @property {Task<IO>[]} effects
 * @property {number} wakeAt
 * @property {Record<string, import("./polling.js").Poller>} pollers
 * @property {Drafts} drafts
 */

/**
 * @template {Base<any>} State
 * @typedef {Parameters<State["effects"][number]["run"]>[0]} IOOf
 */

/** @returns {Base<any>} */
export const initialBase = () =>
  ({ now: 0, serverTime: 0, random: 0, effects: [], wakeAt: Infinity, pollers: {}, drafts: {} });

/**
 * Asks for I/O, which starts once the step is complete, in the order of the calls.
 * @template {Base<any>} State
 * @template Result
 * @param {State} state
 * @param {(io: IOOf<State>) => Result} run
 * @param {(state: State, result: Awaited<Result>) => void} [done]
 * @param {(state: State, err: unknown) => void} [failed]
 */
export function runTask(state, run, done, failed) {
  state.effects = [...state.effects, { run, done, failed }];
}

/**
 * Makes the action fail. Unlike a throw, it keeps what the transition has changed.
 * @param {Base<any>} state
 * @param {unknown} err
 */
export function fail(state, err) {
  runTask(state, () => Promise.reject(err));
}

/**
 * Sends what the user has changed in a form. The draft stays until that has arrived, and only then does done run.
 * @template {Base<any>} State
 * @template Result
 * @param {State} state
 * @param {(state: Readonly<State>) => Form} formOf
 * @param {(io: IOOf<State>, changes: Fields, seen: Fields) => Result} send gives seen to the server, which must refuse
 *   to replace other values
 * @param {(state: State, result: Awaited<Result>) => void} done takes over the new stored values
 * @param {(state: State, err: unknown) => void} [failed] reads the stored values again after such a refusal
 */
export function saveDraft(state, formOf, send, done, failed) {
  const form = formOf(state), { changes, seen } = submissionOf(state, form);
  runTask(state, (io) => send(io, changes, seen), (later, result) => {
    done(later, result);
    draftArrived(later, form.key, changes, formOf(later).stored);
  }, failed);
}
