// @ts-check
// What the server tells hosts and co-hosts about the running meeting, and how their requests change it.
import { readAgain } from "./loop/polling.js";
import { runTask } from "./loop/tasks.js";

/** @import { State } from "./moderation.js" */
/** @import { Visitor } from "./waitingroom.js" */

/**
 * @typedef {object} Status the response of the route /state
 * @property {import("../client/api.js").Meeting} meeting
 * @property {boolean} locked
 * @property {boolean} [screening] new guests need approval although the link is open
 * @property {boolean} screen_share
 * @property {boolean} [webinar]
 * @property {boolean} [chat_history]
 * @property {string} [chat] who may write
 * @property {boolean} [private_chat]
 * @property {Visitor[]} waiting
 * @property {Visitor[]} [removed]
 * @property {string} [interrupted_recording] the ID of one that has stopped by itself
 * @property {boolean} [recording] unlike the room's own flag, it is false for a stream alone
 * @property {Stream} [stream]
 *
 * @typedef {object} Stream
 * @property {"off" | "connecting" | "live" | "retrying" | "failed"} state
 * @property {string} [id]
 * @property {string[]} [servers]
 * @property {boolean} [closed] a live output, possibly an application's, runs during a closed session
 * @property {boolean} [paused] by that session
 */

/** The name of its poller. */
export const STATUS = "status";

/**
 * Sends a request that changes the status, and reads that again.
 * @param {State} state
 * @param {string} route
 * @param {object} [body]
 * @param {(state: State) => void} [done]
 */
export function command(state, route, body, done) {
  runTask(state, ({ client }) => client.post(route, body), (later) => {
    readAgain(later, STATUS);
    done?.(later);
  });
}
