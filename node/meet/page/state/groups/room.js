// @ts-check
// The names of the groups' rooms, as node/meet/directory makes them.

/**
 * Returns the ID of a room's group, or "" for a main room.
 * @param {string} room
 */
export const groupOfRoom = (room) => room.split("-group-")[1] ?? "";

/**
 * Returns the name of the main room of a room's meeting.
 * @param {string} room
 */
export const mainRoomOf = (room) => room.split("-group-")[0];
