// @ts-check
// A meeting's members, their attendance and the rules of their votes, in a call and outside it.
import { sleep } from "../../../../web/page/client/sleep.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { Store } from "../../../../web/page/state/store.js";
import { POLL_INTERVAL, POLL_TIMEOUT } from "../../client/api.js";

/**
 * @typedef {{id: string, name: string, kind: "host" | "user" | "guest" | "phone"}} Candidate a participant
 * @typedef {"present" | "represented" | "absent" | "not_taking_part"} Status
 *
 * @typedef {object} Member
 * @property {number} id
 * @property {string} name
 * @property {string} [address]
 * @property {Status} status
 * @property {Candidate} [participant]
 * @property {boolean} [matched] the chair has said which participant they are
 * @property {Candidate} [suggested]
 * @property {boolean} [in_room]
 * @property {number} [holder] the ID of the member who has their proxy
 * @property {string} [obstacle] why that proxy cannot be used
 * @property {boolean} [proxy_ended]
 *
 * @typedef {object} Rules
 * @property {string} quorum
 * @property {number} quorum_number
 * @property {boolean} proxies_count
 * @property {string} majority
 * @property {number} casting_vote the ID of a member, or 0
 * @property {number} proxies_per_holder
 * @property {boolean} secret_forbidden
 *
 * @typedef {Record<Status | "members" | "counted" | "required", number> & {quorate: boolean}} Attendance
 *
 * @typedef {object} Sitting the response of the route /council
 * @property {Rules} rules
 * @property {Member[]} members
 * @property {Candidate[]} others the participants who are no members
 * @property {Attendance} attendance
 * @property {boolean} [incomplete]
 *
 * @typedef {{member: number, participant?: string, in_room?: boolean, holder?: number}} Note
 *
 * @typedef {object} State
 * @property {Sitting} sitting
 * @property {number[]} notTakingPart in the vote that is about to open
 * @property {boolean} marking a click on a member says whether they are in the room
 * @property {boolean} stale the last request has failed
 */

export const QUORUMS = ["more_than_half", "one_third", "two_thirds", "number", "none"];
export const MAJORITIES = ["votes_cast", "members", "two_thirds_cast"];

/** @extends {Store<State>} */
export class Council extends Store {
  feedback = new Feedback();
  #client;
  /** Counts requests, so that a late response cannot undo a newer one. */
  #requests = 0;

  /** @param {import("../../client/api.js").MeetingClient} client */
  static async load(client) { return new Council(client, await client.request("GET", "/council")); }

  /**
   * @param {import("../../client/api.js").MeetingClient} client
   * @param {Sitting} sitting
   */
  constructor(client, sitting) {
    super({ sitting, notTakingPart: [], marking: false, stale: false });
    this.#client = client;
  }

  /** @param {number} [id] */
  member(id) { return this.state.sitting.members.find((member) => member.id === id); }

  /** The members whom the chair can match with one click. */
  get suggested() { return this.state.sitting.members.filter(({ suggested }) => suggested); }

  /** The part of the request that opens a vote of the members as they are shown. */
  get roll() {
    const { sitting: { members }, notTakingPart } = this.state;
    const voting = members.filter(({ id, status }) =>
      (status === "present" || status === "represented") && !notTakingPart.includes(id));
    return { members: true, not_taking_part: notTakingPart, expected: voting.map(({ id }) => id) };
  }

  async refresh() {
    const turn = ++this.#requests, route = `/council?not_taking_part=${this.state.notTakingPart.join()}`;
    const sitting = await this.#client.request("GET", route, { timeout: POLL_TIMEOUT }).catch(() => null);
    if (turn === this.#requests) this.set(sitting ? { sitting, stale: Boolean(sitting.incomplete) } : { stale: true });
  }

  /**
   * Keeps the attendance up to date.
   * @param {AbortSignal} signal
   */
  async watch(signal) {
    while (!signal.aborted) {
      await sleep(POLL_INTERVAL, signal);
      if (!signal.aborted) await this.refresh();
    }
  }

  /**
   * @param {string} route
   * @param {object} body
   */
  async #command(route, body) {
    const response = await this.#client.post(route, body);
    await this.refresh();
    return response;
  }

  /**
   * @param {string} list as it was pasted
   * @returns {Promise<{saved: boolean, problems: import("../namelist.js").Problem[], unused: string[]}>}
   */
  saveMembers(list) { return this.#command("/council/members", { list }); }

  /** @param {Rules} rules */
  saveRules(rules) { return this.#command("/council/rules", rules); }

  /** @param {Note[]} notes */
  note(...notes) { return this.#command("/council/sitting", { notes }); }

  /** @param {Member[]} members those whose suggestions are on screen */
  acceptSuggestions(members) {
    return this.note(...members.map(({ id, suggested }) => ({ member: id, participant: suggested?.id })));
  }

  endSitting() { return this.#command("/council/sitting", { clear: true }); }

  /**
   * @param {Member} member
   * @param {boolean} takesPart
   */
  setTakingPart({ id }, takesPart) {
    const others = this.state.notTakingPart.filter((other) => other !== id);
    this.set({ notTakingPart: takesPart ? others : [...others, id] });
    return this.refresh();
  }
}
