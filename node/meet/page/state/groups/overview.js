// @ts-check
// What the server reports about the groups, and what follows from that for the user.
import { t } from "../../../../web/page/i18n.js";
import { moderates } from "../role.js";

/** @import { State } from "./groups.js" */

/**
 * @typedef {{id: string, name: string, help?: boolean}} Group
 *
 * @typedef {object} Person
 * @property {string} id empty for one who cannot be moved
 * @property {string} name
 * @property {string} role
 * @property {string} in the ID of their group, or ""
 * @property {string} [stays] why they are not moved
 * @property {boolean} [sidelined] they receive nothing from the main room, in which they have stayed as a companion
 * @property {boolean} [interpreter]
 * @property {number} [party] the same for an interpreter and those who stay with them
 *
 * @typedef {object} Overview the response of the route /groups
 * @property {Group[]} groups empty while none are open
 * @property {string} own the ID of the user's group, or "" for the main room
 * @property {boolean} may_choose
 * @property {boolean} [may_return] to the main room, and from there to home
 * @property {string} [home]
 * @property {string} [invited] the ID of the group that waits for a companion, whom the server does not move unasked
 * @property {boolean} [sidelined] see Person
 * @property {boolean} [help] the main room calls for a host
 * @property {string[]} [latecomers] the names of those who wait there without a host
 * @property {number} left_ms
 * @property {Person[]} [people]
 * @property {boolean} [incomplete]
 * @property {import("./layout.js").Plan} [plan]
 * @property {import("./layout.js").Plan} [previous] the groups that were closed last
 */

/** The ID of the side panel. */
export const GROUPS_PANEL = "groups";

/** @param {Readonly<State>} state */
export const groupsAreOpen = ({ overview }) => overview.groups.length > 0;

/**
 * Identifies the groups that are open, because each opening has new IDs. It is "" while none are.
 * @param {Readonly<State>} state
 */
export const openingOf = ({ overview }) => overview.groups[0]?.id ?? "";

/**
 * Returns the group that the user is in.
 * @param {Readonly<State>} state
 */
export const ownGroup = ({ overview: { groups, own } }) => groups.find(({ id }) => id === own);

/**
 * @param {Readonly<State>} state
 * @returns {Group[]} the main room, and then the groups
 */
export const roomsOf = ({ overview: { groups, help } }) => [{ id: "", name: t("mainRoom"), help }, ...groups];

/**
 * Returns the group to which the user can return from the main room.
 * @param {Readonly<State>} state
 */
export const homeGroup = ({ overview: { groups, own, home, may_return: mayReturn } }) =>
  (mayReturn && !own ? groups.find(({ id }) => id === home) : undefined);

/**
 * Returns the group that the user, a companion in the main room, is asked to join.
 * @param {Readonly<State>} state
 */
export const invitingGroup = ({ overview: { groups, own, invited }, call }) =>
  (!own && call.companion ? groups.find(({ id }) => id === invited) : undefined);

/**
 * Reports whether the user's room has called for a host.
 * @param {Readonly<State>} state
 */
export const isHelpAsked = (state) => Boolean((ownGroup(state) ?? state.overview).help);

/**
 * Returns the rooms that ask for the user's help.
 * @param {Readonly<State>} state
 */
export const callingRooms = (state) => (moderates(state) ? roomsOf(state).filter(({ help }) => help) : []);

/** @param {Readonly<State>} state */
export const latecomersOf = ({ overview }) => overview.latecomers ?? [];
