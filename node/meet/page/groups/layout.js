// @ts-check
// The groups that a host is about to open.

/** As on the server. */
export const GROUP_LIMIT = 50, MINUTES_LIMIT = 480, NAME_LIMIT = 60;

/**
 * @typedef {{id: string, name: string, email?: string}} Member
 * @typedef {{groups: {name: string, members: Member[]}[], choose: boolean, minutes: number}} Plan
 */

/**
 * The same person can be a user in a plan, and a host in the meeting.
 * @param {string} id
 */
const personOf = (id) => id.slice(id.indexOf("-") + 1);

export class Layout {
  /** @type {string[]} */
  names = [];
  /** @type {Map<string, {id: string, group: number}>} by person; the group -1 is the main room */
  #seats = new Map();

  /** @param {Plan} [plan] its members keep their groups, even if they arrive late */
  constructor(plan) {
    for (const [group, { name, members }] of (plan?.groups ?? []).entries()) {
      this.names.push(name);
      for (const { id } of members) this.assign(id, group);
    }
  }

  /**
   * @param {number} count
   * @param {(number: number) => string} nameOf a new group
   */
  resize(count, nameOf) {
    this.names = Array.from({ length: count }, (_, i) => this.names[i] ?? nameOf(i + 1));
    for (const [person, { group }] of this.#seats) if (group >= count) this.#seats.delete(person);
  }

  /**
   * @param {string} id
   * @param {number} group
   */
  assign(id, group) { this.#seats.set(personOf(id), { id, group }); }

  /** @param {string} id */
  groupOf(id) { return this.#seats.get(personOf(id))?.group ?? -1; }

  clear() { this.#seats.clear(); }

  /**
   * Gives the smallest groups to those who have no place yet, in random order.
   * @param {string[]} ids of everyone who is present
   * @param {() => number} random from 0 to 1
   */
  distribute(ids, random) {
    const sizes = this.names.map((_, group) => ids.filter((id) => this.groupOf(id) === group).length);
    const waiting = [...new Set(ids)].filter((id) => !this.#seats.has(personOf(id)));
    while (waiting.length) {
      const [id] = waiting.splice(Math.floor(random() * waiting.length), 1), group = sizes.indexOf(Math.min(...sizes));
      this.assign(id, group);
      sizes[group]++;
    }
  }

  /** The field "groups" of the request that opens them. */
  groups() {
    const seats = [...this.#seats.values()];
    return this.names.map((name, i) => ({ name, members: seats.filter((s) => s.group === i).map((s) => s.id) }));
  }
}
