// @ts-check
// Who is in which of the groups that a host is about to open.
import { t } from "../../../../web/page/i18n.js";

/** As on the server. */
export const GROUP_LIMIT = 50, MINUTES_LIMIT = 480, NAME_LIMIT = 60;
/** In place of a group's index. */
export const MAIN_ROOM = -1;

/**
 * @typedef {{id: string, name: string, email?: string}} Member
 * @typedef {{groups: {name: string, members: Member[]}[], choose: boolean, minutes: number}} Plan
 *
 * @typedef {object} Layout
 * @property {string[]} names
 * @property {ReadonlyMap<string, {id: string, group: number}>} seats by person
 */

/**
 * The same person can be a user in a plan, and a host in the meeting.
 * @param {string} id
 */
const personOf = (id) => id.slice(id.indexOf("-") + 1);

/** @param {number} index */
export const defaultName = (index) => t("groupNumber", { n: index + 1 });

/**
 * @param {Pick<Plan, "groups">} [plan] its members keep their groups, even if they arrive late
 * @returns {Layout}
 */
export const layoutOf = ({ groups } = { groups: [] }) => ({
  names: groups.map(({ name }) => name),
  seats: new Map(groups.flatMap(({ members }, group) => members.map(({ id }) => [personOf(id), { id, group }]))),
});

/**
 * @param {Readonly<Layout>} layout
 * @param {string} id
 */
export const groupOf = ({ seats }, id) => seats.get(personOf(id))?.group ?? MAIN_ROOM;

/**
 * Returns the field "groups" of the request that opens them.
 * @param {Readonly<Layout>} layout
 */
export const groupsOf = ({ names, seats }) => names.map((name, i) =>
  ({ name, members: [...seats.values()].filter(({ group }) => group === i).map(({ id }) => id) }));

/**
 * @param {Layout} layout
 * @param {number} count
 */
export function resize(layout, count) {
  layout.names = Array.from({ length: count }, (_, i) => layout.names[i] ?? defaultName(i));
  layout.seats = new Map([...layout.seats].filter(([, { group }]) => group < count));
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
 * @param {string} id
 * @param {number} group
 */
export function assign(layout, id, group) {
  layout.seats = new Map(layout.seats).set(personOf(id), { id, group });
}

/**
 * Gives the smallest groups to those who have no place yet, in random order.
 * @param {Layout} layout
 * @param {string[]} ids of everyone who is present
 * @param {() => number} random from 0 to 1
 */
export function distribute(layout, ids, random) {
  const sizes = layout.names.map((_, group) => ids.filter((id) => groupOf(layout, id) === group).length);
  const seats = new Map(layout.seats), waiting = [...new Set(ids)].filter((id) => !seats.has(personOf(id)));
  while (waiting.length) {
    const [id] = waiting.splice(Math.floor(random() * waiting.length), 1), group = sizes.indexOf(Math.min(...sizes));
    seats.set(personOf(id), { id, group });
    sizes[group]++;
  }
  layout.seats = seats;
}
