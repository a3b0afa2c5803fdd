// @ts-check
// Who may vote, and who holds whose proxy, while the chair prepares a vote without a list of members. The chair's
// changes to the server's proposal are part of the draft of terms.js.
import { editFields, valuesOf } from "../../../../web/page/state/drafts.js";
import { runTask } from "../loop/tasks.js";
import { openPoll, termsForm } from "./terms.js";

/** @import { Candidate, Rules } from "../council/council.js" */
/** @import { Agenda, AgendaIO } from "./agenda.js" */
/** @import { Opening } from "./terms.js" */

/**
 * @typedef {{for: string, holder: string}} Proxy the name of who is absent, and the ID of a candidate
 * @typedef {Proxy & {key: number}} ProxyRow
 *
 * @typedef {object} Proposal the response of the route /voters
 * @property {Candidate[]} people
 * @property {string[]} voters like proxies, what the server proposes from the earlier votes
 * @property {Proxy[]} proxies
 * @property {string[]} missing those who had a ballot, and have none now
 * @property {number} members the length of the meeting's list
 * @property {Pick<Rules, "majority">} rules
 *
 * @typedef {Agenda & {proposal: Proposal}} State
 */

/** @type {Proposal} */
export const NO_PROPOSAL = { people: [], voters: [], proxies: [], missing: [], members: 0, rules: { majority: "" } };

/** @param {State} state */
export function readProposal(state) {
  runTask(state, (/** @type {AgendaIO} */ { client }) => client.request("GET", "/voters"),
    (later, proposal) => { later.proposal = proposal; });
}

/** @param {Candidate} candidate */
export const isIdentified = ({ kind }) => kind === "host" || kind === "user";

/**
 * A caller has one ballot at most.
 * @param {Readonly<State>} state
 */
export const possibleHolders = ({ proposal }) => proposal.people.filter(({ kind }) => kind !== "phone");

/** @param {string} id of a candidate */
const voterField = (id) => `voter ${id}`;

/**
 * Returns the IDs of those who are chosen.
 * @param {Readonly<State>} state
 * @param {Opening} opening
 */
export function votersOf(state, opening) {
  const values = valuesOf(state, termsForm(opening)), { people, voters } = state.proposal;
  return people.map(({ id }) => id).filter((id) => values[voterField(id)] ?? voters.includes(id));
}

/**
 * @param {State} state
 * @param {Opening} opening
 * @param {Candidate[]} people
 * @param {(candidate: Candidate) => boolean} votes
 */
export function chooseVoters(state, opening, people, votes) {
  const choices = people.map((candidate) => [voterField(candidate.id), votes(candidate)]);
  editFields(state, termsForm(opening), Object.fromEntries(choices));
}

/**
 * The chair has to replace a holder who is no longer present.
 * @param {Readonly<State>} state
 * @param {Opening} opening
 * @returns {ProxyRow[]}
 */
export function proxiesOf(state, opening) {
  /** @type {ProxyRow[]} */
  const rows = valuesOf(state, termsForm(opening)).proxies ?? state.proposal.proxies.map((p, key) => ({ ...p, key }));
  const present = new Set(possibleHolders(state).map(({ id }) => id));
  return rows.map((row) => (present.has(row.holder) ? row : { ...row, holder: "" }));
}

/** @type {(state: State, opening: Opening, proxies: ProxyRow[]) => void} */
const setProxies = (state, opening, proxies) => editFields(state, termsForm(opening), { proxies });

/**
 * @param {State} state
 * @param {Opening} opening
 */
export function addProxy(state, opening) {
  const rows = proxiesOf(state, opening);
  setProxies(state, opening, [...rows, { key: (rows.at(-1)?.key ?? 0) + 1, for: "", holder: "" }]);
}

/**
 * @param {State} state
 * @param {Opening} opening
 * @param {number} key
 * @param {Partial<Proxy>} changes
 */
export function editProxy(state, opening, key, changes) {
  setProxies(state, opening, proxiesOf(state, opening).map((row) => (row.key === key ? { ...row, ...changes } : row)));
}

/**
 * @param {State} state
 * @param {Opening} opening
 * @param {number} key
 */
export function removeProxy(state, opening, key) {
  setProxies(state, opening, proxiesOf(state, opening).filter((row) => row.key !== key));
}

/**
 * @param {State} state
 * @param {Opening} opening
 */
export function openForVoters(state, opening) {
  const proxies = proxiesOf(state, opening).map((row) => ({ for: row.for, holder: row.holder }));
  openPoll(state, opening, { voters: votersOf(state, opening), proxies });
}
