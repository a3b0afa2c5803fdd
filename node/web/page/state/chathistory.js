// @ts-check
// Decides when to request the chat history, and when to upload the user's messages to it.
import { loadHistory, uploadCopy } from "../client/chathistory.js";
import { sleep } from "../client/sleep.js";
import { t } from "../i18n.js";
import { mergeHistory } from "./chat.js";
import { notify } from "./notices.js";

/** @import { Session } from "../client/session.js" */
/** @import { CallStore } from "./callstore.js" */

/** In ms, before each load. The copy of the latest message may be on its way, for longer after a failover. */
const JOIN_PAUSES = [0, 2000], REJOIN_PAUSES = [0, 2000, 4000, 8000];

export class ChatHistory {
  #call;
  #session;
  #warned = false;
  /** Copies are sent one at a time, which keeps their order. */
  #uploads = Promise.resolve();

  /**
   * Loads the history for each new session. A resumed one gets what it has missed from the room.
   * @param {CallStore} call
   * @param {Session} session
   */
  constructor(call, session) {
    this.#call = call;
    this.#session = session;
    call.subscribe(({ entered, room }, before) => {
      if (!entered || (before.entered && room.self.sid === before.room.self.sid)) return;
      this.#load(room.self.sid, before.entered ? REJOIN_PAUSES : JOIN_PAUSES);
    });
  }

  /**
   * @param {string} sid of the session
   * @param {number[]} pauses
   */
  async #load(sid, pauses) {
    const call = this.#call, current = () => call.state.room.self.sid === sid && !call.signal.aborted;
    for (const pause of pauses) {
      await sleep(pause, call.signal);
      const history = current() && await loadHistory(this.#session, call.signal);
      if (history && current()) call.update(mergeHistory, history); // or else it may be of another room
    }
  }

  /**
   * Uploads a copy of a delivered message to everyone, if the session's node does not record the chat.
   * @param {import("../client/outbox.js").Receipt} receipt
   */
  keep({ id, delivered, sentAt }) {
    const call = this.#call, messages = call.state.chat.messages.filter(({ privacy }) => !privacy);
    const at = messages.findIndex((message) => message.mine && message.id === id);
    if (!delivered || at < 0 || this.#session.recordsChat) return;
    const copy = { id, text: messages[at].text, previous: messages[at - 1]?.id ?? "", sentAt };
    this.#uploads = this.#uploads.then(async () => {
      const stored = await uploadCopy(this.#session, copy, call.signal);
      if (stored || this.#warned) return;
      this.#warned = true;
      call.update(notify, t("chatNotKept"), { important: true });
    });
  }
}
