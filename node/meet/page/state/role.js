// @ts-check
// The user's role in a call.

/**
 * Reports whether the user is a host or a co-host.
 * @param {{call: import("../../../web/page/state/extension.js").CallView}} state
 */
export const moderates = ({ call }) => call.room.self.role !== "";
