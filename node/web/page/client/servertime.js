// @ts-check
// The node's time, which dates messages and raised hands. The clock of a participant's computer can be hours off.

/** In ms. */
let offset = 0;

/** @param {{timestamp: number}} pong */
export function noteServerTime({ timestamp }) {
  if (timestamp) offset = timestamp - Date.now();
}

/** @param {number} [local] Unix ms on this computer */
export const serverTime = (local = Date.now()) => local + offset;
