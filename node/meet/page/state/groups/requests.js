// @ts-check
// What participants and hosts ask of the groups that are open.
import { t } from "../../../../web/page/i18n.js";
import { limitCompanion } from "../../../../web/page/state/extension.js";
import { updateCall } from "../loop/incall.js";
import { readAgain } from "../loop/polling.js";
import { fail, runTask, saveDraft } from "../loop/tasks.js";
import { defaultName } from "./layout.js";
import { unsentMessage } from "./message.js";
import { callingRooms, openingOf } from "./overview.js";
import { groupOfRoom, mainRoomOf } from "./room.js";

/** @import { State } from "./groups.js" */

/** In seconds: the time to finish a sentence before the groups close. */
const CLOSING_TIME = 60;

/** @param {State} state */
export const rereadGroups = (state) => readAgain(state, "groups");

/**
 * The server refuses the request if other groups have been opened than those that the user saw.
 * @param {State} state
 * @param {string} route
 * @param {object} body
 * @param {(state: State, err: unknown) => void} [failed]
 */
function command(state, route, body, failed) {
  const opening = openingOf(state);
  runTask(state, ({ client }) => client.post(route, { opening, ...body }), rereadGroups, failed);
}

/**
 * Returns a sentence for each thing that closing the groups would cut short.
 * @param {Readonly<State>} state
 */
export function pendingInGroups(state) {
  const names = callingRooms(state).map(({ name }) => name).join(", ");
  return [names && t("groupsHelpFor", { names }), unsentMessage(state) && t("groupsMessageUnsent")].filter(Boolean);
}

/**
 * @param {State} state
 * @param {string} opening as it was when the user was asked; see openingOf
 */
export const closeGroups = (state, opening) => command(state, "/groups/close", { opening });

/** @param {State} state */
export const closeSoon = (state) => command(state, "/groups/timer", { seconds: CLOSING_TIME });

/** @param {Readonly<State>} state */
export const timerForm = (state) => ({ key: "timer", stored: { minutes: "" }, audience: openingOf(state) });

/**
 * An empty field ends the timer.
 * @param {State} state
 */
export function setTimer(state) {
  const opening = openingOf(state);
  saveDraft(state, timerForm,
    ({ client }, { minutes = 0 }) => client.post("/groups/timer", { opening, seconds: 60 * minutes }), rereadGroups);
}

/**
 * @param {State} state
 * @param {string} group its ID, or "" for the main room
 */
export const enterGroup = (state, group) => command(state, "/groups/choose", { group });

/**
 * @param {State} state
 * @param {boolean} on whether a companion has audio in the groups, until they return to the main room
 */
export const useAudio = (state, on) => updateCall(state, limitCompanion, on ? mainRoomOf(state.call.room.name) : "");

/**
 * A companion's audio only starts once they have arrived in the group.
 * @param {State} state
 * @param {string} group its ID
 * @param {boolean} withAudio
 */
export function acceptInvitation(state, group, withAudio) {
  useAudio(state, withAudio);
  command(state, "/groups/choose", { group }, (later, err) => {
    if (!groupOfRoom(later.call.room.name)) useAudio(later, false);
    fail(later, err);
  });
}

/**
 * @param {State} state
 * @param {string[]} ids of participants
 * @param {string} group as for enterGroup
 */
export function moveParticipants(state, ids, group) {
  const opening = openingOf(state);
  runTask(state, ({ client }) =>
    Promise.all(ids.map((identity) => client.post("/groups/assign", { opening, identity, group }))), rereadGroups);
}

/** @param {State} state */
export function addGroup(state) {
  const count = state.overview.groups.length;
  command(state, "/groups/add", { name: defaultName(count), number: count + 1 });
}

/**
 * @param {State} state
 * @param {boolean} on
 */
export const allowReturn = (state, on) => command(state, "/groups/return", { on });

/**
 * @param {State} state
 * @param {boolean} on
 */
export const askForHelp = (state, on) => command(state, "/groups/help", { on });
