// @ts-check
// Tells the call whether its room's recording is a live stream, which the room itself does not say.
import { Feed } from "./feed.js";

/**
 * @param {import("../client/api.js").MeetingClient} client
 * @param {import("../../../web/page/state/callstore.js").CallStore} call
 * @returns {Feed<{streaming?: boolean}>} to be woken when the server announces a change
 */
export function followStream(client, call) {
  /** @param {boolean} streamed */
  const show = (streamed) => {
    const changed = streamed !== Boolean(call.state.meeting.streamed);
    if (changed) call.update(({ meeting }) => { meeting.streamed = streamed; });
  };
  /** @type {Feed<{streaming?: boolean}>} */
  const feed = new Feed(client, call, {
    route: () => (call.state.room.recording ? "/notices" : ""),
    watching: () => false,
    receive: ({ streaming = false }) => show(streaming),
  });
  call.subscribe(({ room }) => room.recording || show(false));
  feed.start();
  return feed;
}
