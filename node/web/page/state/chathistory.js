// @ts-check
// Decides when to request the chat history.
import { loadHistory } from "../client/chathistory.js";
import { sleep } from "../client/sleep.js";
import { mergeHistory } from "./chat.js";

/** @import { Session } from "../client/session.js" */
/** @import { CallStore } from "./callstore.js" */

/** In ms, before each load. The copy of the latest message may be on its way, for longer after a failover. */
const JOIN_PAUSES = [0, 2000], REJOIN_PAUSES = [0, 2000, 4000, 8000];

/**
 * Loads the history for each new session. A resumed one gets what it has missed from the room. In an encrypted
 * meeting, the history only has the deletions, which concern no page that has just entered.
 * @param {CallStore} call
 * @param {Session} session
 */
export function followHistory(call, session) {
  call.subscribe(({ entered, room }, before) => {
    if (!entered || (before.entered && room.self.sid === before.room.self.sid) || (room.keys && !before.entered)) return;
    load(call, session, room.self.sid, before.entered ? REJOIN_PAUSES : JOIN_PAUSES);
  });
}

/**
 * @param {CallStore} call
 * @param {Session} session
 * @param {string} sid of the session
 * @param {number[]} pauses
 */
async function load(call, session, sid, pauses) {
  const current = () => call.state.room.self.sid === sid && !call.signal.aborted;
  for (const pause of pauses) {
    await sleep(pause, call.signal);
    const history = current() && await loadHistory(session, call.signal);
    if (history && current()) call.update(mergeHistory, history); // or else it may be of another room
  }
}
