// @ts-check
// The names of the groups' rooms, as node/meet/directory makes them.

/**
 * Returns the ID of a room's group, or "" for a main room.
 * @param {string} room
 */
export const groupOfRoom = (room) => room.split("-group-")[1] ?? "";
