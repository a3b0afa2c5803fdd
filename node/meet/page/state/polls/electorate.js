// @ts-check
// Who may vote, and who holds whose proxy, while the chair prepares a vote without a list of members.
import { Store } from "../../../../web/page/state/store.js";

/** @import { Candidate, Rules } from "../council/council.js" */

/**
 * @typedef {{for: string, holder: string}} Proxy the name of who is absent, and the ID of a candidate
 *
 * @typedef {object} Voters the response of the route /voters
 * @property {Candidate[]} people
 * @property {string[]} voters like proxies, what the server proposes from the earlier votes
 * @property {Proxy[]} proxies
 * @property {string[]} missing those who had a ballot, and have none now
 * @property {number} members the length of the meeting's list
 * @property {Rules} rules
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
  /** @param {Voters} proposal */
  constructor({ people, voters, proxies }) {
    super({ people, voters: [], proxies: [], lastKey: 0 });
    this.update(chooseVoters, ({ id }) => voters.includes(id));
    for (const proxy of proxies) this.update(addProxy, proxy);
  }

  /** The part of the request that opens the vote. */
  get request() {
    const { voters, proxies } = this.state;
    return { voters, proxies: proxies.map((proxy) => ({ for: proxy.for, holder: proxy.holder })) };
  }
}
