// @ts-check
// Who is in which of the groups that a host is about to open.
import { t } from "../../../../web/page/i18n.js";

/** As on the server. */
export const GROUP_LIMIT = 50, MINUTES_LIMIT = 480, NAME_LIMIT = 60;
/** In place of a group's index. */
export const MAIN_ROOM = -1;

/**
 * @typedef {{id: string, name: string, email?: string}} Member
 *
 * @typedef {object} Plan
 * @property {{name: string, members: Member[]}[]} groups
 * @property {boolean} choose
 * @property {boolean} [may_return]
 * @property {number} minutes
 * @property {string[][]} [parties] the IDs of each interpreter and those who stay with them
 *
 * @typedef {object} Layout
 * @property {string[]} names
 * @property {Readonly<Record<string, {id: string, group: number}>>} seats by person
 * @property {string[][]} parties as in a plan. Each is always in one group.
 */

/**
 * The same person can be a user in a plan, and a host in the meeting.
 * @param {string} id
 */
const personOf = (id) => id.slice(id.indexOf("-") + 1);

/** @param {number} index */
export const defaultName = (index) => t("groupNumber", { n: index + 1 });

/**
 * @param {Pick<Plan, "groups" | "parties">} [plan] its members keep their groups, even if they arrive late
 * @returns {Layout}
 */
export const layoutOf = ({ groups, parties = [] } = { groups: [] }) => ({
  parties,
  names: groups.map(({ name }) => name),
  seats: Object.fromEntries(groups.flatMap(({ members }, group) => members.map(({ id }) => [personOf(id), { id, group }]))),
});

/**
 * @param {Readonly<Layout>} layout
 * @param {string} id
 */
export const groupOf = ({ seats }, id) => seats[personOf(id)]?.group ?? MAIN_ROOM;

/**
 * Returns a person and those who stay with them.
 * @param {Readonly<Layout>} layout
 * @param {string} id
 */
export const partyOf = ({ parties }, id) =>
  parties.find((party) => party.some((other) => personOf(other) === personOf(id))) ?? [id];

/**
 * Returns the field "groups" of the request that opens them.
 * @param {Readonly<Layout>} layout
 */
export const groupsOf = ({ names, seats }) => names.map((name, i) => ({
  name: name.trim() || defaultName(i),
  members: Object.values(seats).filter(({ group }) => group === i).map(({ id }) => id),
}));

/**
 * @param {Layout} layout
 * @param {number} count
 */
export function resize(layout, count) {
  layout.names = Array.from({ length: count }, (_, i) => layout.names[i] ?? defaultName(i));
  layout.seats = Object.fromEntries(Object.entries(layout.seats).filter(([, { group }]) => group < count));
}

/**
 * @param {Layout} layout
 * @param {number} group
 * @param {string} name
 */
export function rename(layout, group, name) {
  layout.names = layout.names.with(group, name);
}

/**
 * @param {Layout} layout
 * @param {string[]} ids their parties go along
 * @param {number} group
 */
export function assign(layout, ids, group) {
  const seats = { ...layout.seats };
  for (const id of ids.flatMap((one) => partyOf(layout, one))) seats[personOf(id)] = { id, group };
  layout.seats = seats;
}

/**
 * Takes people out of their parties.
 * @param {Layout} layout
 * @param {string[]} ids
 */
export function separate(layout, ids) {
  const leaving = ids.map(personOf);
  layout.parties = layout.parties.map((party) => party.filter((id) => !leaving.includes(personOf(id))))
    .filter((party) => party.length > 1);
}

/**
 * Makes people stay with an interpreter, who joins the group of the first.
 * @param {Layout} layout
 * @param {string[]} ids
 * @param {string} interpreter
 */
export function accompany(layout, ids, interpreter) {
  const party = [...new Set([...partyOf(layout, interpreter), ...ids])];
  separate(layout, party);
  layout.parties = [...layout.parties, party];
  assign(layout, party, groupOf(layout, ids.find((id) => id !== interpreter) ?? interpreter));
}

/**
 * Returns a generator of numbers from 0 to 1, with the constants of Park and Miller's "minimal standard".
 * @param {number} seed from 0 to 1
 */
function sequenceFrom(seed) {
  const modulus = 2 ** 31 - 1;
  let value = 1 + Math.floor(seed * (modulus - 1));
  return () => (value = (value * 48271) % modulus) / modulus;
}

/**
 * Gives the smallest groups to those who have no place yet, in random order.
 * @param {Layout} layout
 * @param {string[]} ids of everyone who is present
 * @param {number} seed from 0 to 1
 */
export function distribute(layout, ids, seed) {
  const random = sequenceFrom(seed);
  const sizes = layout.names.map((_, group) => ids.filter((id) => groupOf(layout, id) === group).length);
  const waiting = [...new Set(ids)].filter((id) => !layout.seats[personOf(id)]), seats = { ...layout.seats };
  while (waiting.length) {
    const [drawn] = waiting.splice(Math.floor(random() * waiting.length), 1), group = sizes.indexOf(Math.min(...sizes));
    if (seats[personOf(drawn)]) continue; // with their party
    for (const id of partyOf(layout, drawn)) {
      seats[personOf(id)] = { id, group };
      if (ids.includes(id)) sizes[group]++;
    }
  }
  layout.seats = seats;
}
