// @ts-check
// The groups that a host prepares before the meeting.
import { editFields, valuesOf } from "../../../../web/page/state/drafts.js";
import { ApiError, codeOf } from "../../client/api.js";
import { ServiceLoop, draftScope } from "../loop/loop.js";
import { poll, readAgain } from "../loop/polling.js";
import { fail, initialBase, saveDraft } from "../loop/tasks.js";
import { GROUP_LIMIT, defaultName } from "./layout.js";

/** @import { Answers, Problem } from "../namelist.js" */

/**
 * @typedef {{client: import("../../client/api.js").MeetingClient}} IO
 * @typedef {{name: string, list: string}} Row list has the members as the host has entered them
 * @typedef {{groups: Row[], choose: boolean, may_return: boolean, minutes: string}} Fields
 *
 * @typedef {object} PlanPart
 * @property {Fields | undefined} stored undefined until it has been read
 * @property {unknown} readError why it has not been
 * @property {Problem[]} problems the lines that the last attempt to save has not accepted
 * @property {Answers} answers about the doubtful ones
 * @property {string[]} unknown the addresses in that attempt of those who have never signed in
 *
 * @typedef {import("../loop/tasks.js").Base<IO> & PlanPart} State
 */

/** The server has saved nothing, because of what the lists contain. */
const LISTS_REFUSED = "lists_refused";
const NO_REVIEW = { problems: [], answers: {}, unknown: [] };

/**
 * @param {IO} io
 * @returns {Promise<Fields>}
 */
async function read({ client }) {
  /** @type {import("./overview.js").Overview} */
  const { plan } = await client.request("GET", "/groups?people");
  const groups = (plan?.groups ?? [])
    .map(({ name, members }) => ({ name, list: members.map(({ email }) => email).join("\n") }));
  return { groups, choose: Boolean(plan?.choose), may_return: Boolean(plan?.may_return), minutes: String(plan?.minutes || "") };
}

/**
 * @param {State} state
 * @param {Fields} stored
 */
function received(state, stored) {
  Object.assign(state, { stored, readError: undefined });
}

/** @param {State} state */
const readPlan = (state) =>
  poll(state, "plan", { interval: Infinity, read, received, failed: (later, err) => { later.readError = err; } });

/** @param {Readonly<State>} state */
export const planForm = ({ stored }) => ({ key: "plan", stored: stored ?? {} });

/**
 * @param {Readonly<State>} state
 * @returns {Row[]}
 */
export const rowsOf = (state) => valuesOf(state, planForm(state)).groups;

/** @type {(state: State, groups: Row[]) => void} */
const setRows = (state, groups) => editFields(state, planForm(state), { groups });

/** @param {State} state */
export function addRow(state) {
  const rows = rowsOf(state);
  if (rows.length >= GROUP_LIMIT) throw new ApiError("groups_too_large");
  setRows(state, [...rows, { name: defaultName(rows.length), list: "" }]);
}

/**
 * @param {State} state
 * @param {number} index
 * @param {Partial<Row>} changes
 */
export function editRow(state, index, changes) {
  setRows(state, rowsOf(state).map((row, i) => (i === index ? { ...row, ...changes } : row)));
}

/**
 * @param {State} state
 * @param {number} index
 */
export function removeRow(state, index) {
  setRows(state, rowsOf(state).toSpliced(index, 1));
}

/**
 * @param {State} state
 * @param {Answers} answers
 */
export function answerDoubts(state, answers) {
  state.answers = answers;
}

/**
 * The questions and the answers end with their draft, so that they cannot apply to another list unseen.
 * @param {State} state
 * @param {Readonly<State>} before
 */
function forgetReview(state, before) {
  if (before.drafts.plan && !state.drafts.plan) Object.assign(state, NO_REVIEW);
}

/** @param {Partial<Fields>} fields */
const onWire = ({ minutes, ...others }) => ({ ...others, ...minutes !== undefined && { minutes: Number(minutes) } });

/**
 * The server only changes the fields that are in "seen". The request has the others too, because a node of v1.4.0
 * replaces the whole plan.
 * @param {State} state
 */
export function savePlan(state) {
  const plan = { ...onWire(valuesOf(state, planForm(state))), answers: state.answers };
  Object.assign(state, { problems: [], unknown: [] });
  saveDraft(state, planForm, async (io, _, seen) => {
    const { saved, unknown, problems = [] } = await io.client.post("/groups/plan", { ...plan, seen: onWire(seen) });
    if (!saved) throw Object.assign(new ApiError(LISTS_REFUSED), { cause: { unknown, problems } });
    return read(io);
  }, received, (later, err) => {
    if (codeOf(err) === LISTS_REFUSED) Object.assign(later, /** @type {Error} */ (err).cause);
    if (codeOf(err) === "plan_changed") readAgain(later, "plan");
    fail(later, err);
  });
}

/** @param {Pick<import("../context.js").MeetingContext, "client" | "session" | "signal">} context */
export function startPlan(context) {
  /** @type {State} */
  const initial = { ...initialBase(), stored: undefined, readError: undefined, ...NO_REVIEW };
  const { client, signal } = context, drafts = draftScope(context, "plan");
  return new ServiceLoop(initial, { io: { client }, signal, reconcilers: [readPlan, forgetReview], drafts });
}
