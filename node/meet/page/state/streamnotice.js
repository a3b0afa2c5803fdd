// @ts-check
// Tells the call whether its room's recording is a live stream, which the room itself does not say.
import { markStreamed } from "../../../web/page/state/extension.js";
import { announcedInCall, initialInCall, loopInCall, pollInCall, updateCall } from "./loop/incall.js";

/** @import { CallIO, InCall } from "./loop/incall.js" */

/**
 * @param {InCall} state
 * @param {{streaming?: boolean}} notices
 */
function show(state, { streaming = false }) {
  if (streaming !== Boolean(state.call.meeting.streamed)) updateCall(state, markStreamed, streaming);
}

/** @param {InCall} state */
function readNotices(state) {
  const { recording } = state.call.room;
  pollInCall(state, "notices", { route: recording ? "/notices" : "", received: show });
  if (!recording) show(state, {});
}

/** @param {InCall} state */
export const noticesAnnounced = (state) => announcedInCall(state, "notices");

/** @param {CallIO} io */
export const followStream = (io) => loopInCall(initialInCall(io.call), { io, reconcilers: [readNotices] });
