// @ts-check
// The form with which a host opens groups during a call. It starts from the prepared groups, and what the host changes
// is a draft. The names and the seats are one field, because half of another host's layout would be of no use.
import { discardDraft, editFields, valuesOf } from "../../../../web/page/state/drafts.js";
import { ApiError } from "../../client/api.js";
import { runTask, saveDraft } from "../loop/tasks.js";
import { moderates } from "../role.js";
import { GROUP_LIMIT, MAIN_ROOM, distribute, groupOf, groupsOf, layoutOf, partyOf, resize } from "./layout.js";
import { groupsAreOpen } from "./overview.js";
import { rereadGroups } from "./requests.js";

/** @import { State } from "./groups.js" */
/** @import { Layout, Plan } from "./layout.js" */
/** @import { Person } from "./overview.js" */

export const MODES = /** @type {const} */ (["random", "hand", "choose"]);
const DEFAULT_COUNT = 2;

/**
 * @typedef {Layout & {mode: typeof MODES[number], count: string}} Seating count is as typed, and the layout follows it
 *   while it is valid
 * @typedef {{seating: Seating, minutes: string, may_return: boolean}} Fields minutes is "" for no timer
 *
 * @typedef {object} Planner
 * @property {Fields} prepared
 * @property {Person[]} people those who are present and can be moved
 * @property {Seating} seating the form's, with the seats that have been drawn since it last changed
 * @property {string} source the form's seating in JSON, to notice such a change
 * @property {string} nonce makes a repeated request open the same groups
 */

/**
 * @param {Seating} seating
 * @param {string} count
 */
export function setCount(seating, count) {
  const n = Number(count);
  seating.count = count;
  if (!Number.isInteger(n) || n < 1 || n > GROUP_LIMIT) return;
  resize(seating, n);
  if (seating.mode === "random") clearSeats(seating);
}

/**
 * Assigning by hand starts from the groups as they are.
 * @param {Seating} seating
 * @param {Seating["mode"]} mode
 */
export function setMode(seating, mode) {
  seating.mode = mode;
  if (mode !== "hand") clearSeats(seating);
}

/** @param {Seating} seating */
export function clearSeats(seating) {
  seating.seats = {};
}

/**
 * @param {Plan} [plan] prepared or earlier groups
 * @returns {Fields}
 */
function fieldsOf(plan) {
  const mode = !plan ? "random" : plan.choose ? "choose" : "hand", count = plan?.groups.length ?? DEFAULT_COUNT;
  /** @type {Seating} */
  const seating = { ...layoutOf(plan), mode, count: String(count) };
  resize(seating, count);
  return { seating, minutes: String(plan?.minutes || ""), may_return: Boolean(plan?.may_return) };
}

/** @param {Readonly<State>} state */
export const plannerForm = ({ planner }) => ({ key: "planner", stored: planner?.prepared ?? {} });

/**
 * In random mode, everyone but the hosts gets a seat. An interpreter only gets that of their party.
 * @param {Seating} seating
 * @param {Person[]} people
 * @param {number} random from 0 to 1
 */
function drawSeats(seating, people, random) {
  const members = people.filter(({ role, interpreter }) => !interpreter && !["host", "cohost"].includes(role));
  if (seating.mode === "random") distribute(seating, members.map(({ id }) => id), random);
}

/**
 * @param {State} state
 * @param {Readonly<State>} before
 */
export function followPlanner(state, before) {
  const { overview: { people, plan }, planner: known } = state, listed = people && people !== before.overview.people;
  if (groupsAreOpen(state) || !moderates(state)) state.planner = undefined;
  else if (listed) planWith(state, { nonce: "", ...known, prepared: fieldsOf(plan), people: people.filter(({ id }) => id) });
  else if (known && state.drafts.planner !== before.drafts.planner) planWith(state, known);
}

/**
 * @param {State} state
 * @param {Pick<Planner, "prepared" | "people" | "nonce"> & Partial<Planner>} planner
 */
function planWith(state, planner) {
  const chosen = valuesOf(state, { ...plannerForm(state), stored: planner.prepared }).seating;
  const source = JSON.stringify(chosen), seating = { ...source === planner.source ? planner.seating : chosen };
  drawSeats(seating, planner.people, state.random);
  state.planner = { ...planner, seating, source };
}

/**
 * @template {unknown[]} Args
 * @param {State} state
 * @param {(seating: Seating, ...args: Args) => void} change
 * @param {Args} args
 */
export function editSeating(state, change, ...args) {
  if (!state.planner) return;
  const seating = { ...state.planner.seating };
  change(seating, ...args);
  drawSeats(seating, state.planner.people, state.random);
  editFields(state, plannerForm(state), { seating });
}

/**
 * Returns the interpreters of whom the host has not said who needs them.
 * @param {Readonly<Planner>} planner
 */
export const unattached = ({ people, seating }) =>
  people.filter(({ id, interpreter }) => interpreter && partyOf(seating, id).length === 1);

/**
 * Returns how many of each group are present, and how many others have a seat. They keep it in case they come.
 * @param {Readonly<Planner>} planner
 */
export function attendanceOf({ people, seating }) {
  const groups = [...new Set(people.map(({ id }) => id))].map((id) => groupOf(seating, id));
  const sizes = seating.names.map((_, i) => groups.filter((group) => group === i).length);
  const seated = Object.values(seating.seats).filter(({ group }) => group !== MAIN_ROOM).length;
  return { sizes, absent: seated - sizes.reduce((sum, size) => sum + size, 0) };
}

/**
 * @param {Fields} fields
 * @param {string} nonce
 */
const requestOf = ({ seating, minutes, may_return: mayReturn }, nonce) => ({
  groups: groupsOf(seating), choose: seating.mode === "choose", may_return: mayReturn, minutes: Number(minutes),
  parties: seating.parties, nonce,
});

/**
 * @param {State} state
 * @param {string} fresh a random text
 */
export function openGroups(state, fresh) {
  const { planner } = state;
  if (!planner) throw new ApiError("groups_open");
  const fields = /** @type {Fields} */ ({ ...valuesOf(state, plannerForm(state)), seating: planner.seating });
  const request = requestOf(fields, planner.nonce ||= fresh);
  saveDraft(state, plannerForm, ({ client }) => client.post("/groups/open", request), (later) => {
    discardDraft(later, plannerForm(later));
    rereadGroups(later);
  });
}

/**
 * Leaves the form as it is.
 * @param {State} state
 * @param {Plan} previous
 * @param {string} nonce a random text
 */
export function reopenGroups(state, previous, nonce) {
  runTask(state, ({ client }) => client.post("/groups/open", requestOf(fieldsOf(previous), nonce)), rereadGroups);
}
