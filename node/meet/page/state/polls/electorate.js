// @ts-check
// Who may vote, and who holds whose proxy, while the chair prepares to open a vote.
import { Store } from "../../../../web/page/state/store.js";

/**
 * @typedef {{id: string, name: string, kind: "host" | "user" | "guest" | "phone"}} Candidate
 * @typedef {{for: string, holder: string}} Proxy the name of who is absent, and the ID of a candidate
 * @typedef {{people: Candidate[], voters: string[], proxies: Proxy[]}} Voters the response of the route /voters, whose
 *   last two are those of the previous vote
 *
 * @typedef {object} State
 * @property {Candidate[]} people
 * @property {string[]} voters the IDs of those who are chosen, in the order of people
 * @property {(Proxy & {key: number})[]} proxies
 * @property {number} lastKey
 */

/** @param {Candidate} candidate */
export const isIdentified = ({ kind }) => kind === "host" || kind === "user";

/**
 * A caller has one ballot at most.
 * @param {Readonly<State>} state
 */
export const possibleHolders = ({ people }) => people.filter(({ kind }) => kind !== "phone");

/**
 * @param {State} state
 * @param {(candidate: Candidate) => boolean} votes
 */
export function chooseVoters(state, votes) {
  state.voters = state.people.filter(votes).map(({ id }) => id);
}

/**
 * @param {State} state
 * @param {string} id
 * @param {boolean} votes
 */
export function setVoter(state, id, votes) {
  chooseVoters(state, (candidate) => (candidate.id === id ? votes : state.voters.includes(candidate.id)));
}

/**
 * The chair has to replace a holder who is no longer present.
 * @param {State} state
 * @param {Proxy} proxy
 */
export function addProxy(state, proxy) {
  const present = possibleHolders(state).some(({ id }) => id === proxy.holder);
  state.lastKey += 1;
  state.proxies = [...state.proxies, { key: state.lastKey, for: proxy.for, holder: present ? proxy.holder : "" }];
}

/**
 * @param {State} state
 * @param {number} key
 * @param {Partial<Proxy>} changes
 */
export function editProxy(state, key, changes) {
  state.proxies = state.proxies.map((proxy) => (proxy.key === key ? { ...proxy, ...changes } : proxy));
}

/**
 * @param {State} state
 * @param {number} key
 */
export function removeProxy(state, key) {
  state.proxies = state.proxies.filter((proxy) => proxy.key !== key);
}

/** @extends {Store<State>} */
export class Electorate extends Store {
  /** @param {Voters} previous */
  constructor({ people, voters, proxies }) {
    super({ people, voters: [], proxies: [], lastKey: 0 });
    this.update(chooseVoters, voters.length ? ({ id }) => voters.includes(id) : isIdentified);
    for (const proxy of proxies) this.update(addProxy, proxy);
  }

  /** The body of the request that opens the vote. */
  get request() {
    const { voters, proxies } = this.state;
    return { voters, proxies: proxies.map((proxy) => ({ for: proxy.for, holder: proxy.holder })) };
  }
}
