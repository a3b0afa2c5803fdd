// @ts-check
// Leaves the user's chat messages with the service, and shows the earlier ones that the user may read.
import { t } from "/assets/i18n.js";
import { marks, memory } from "/assets/names.js";
import { POLL_INTERVAL, codeOf, isTransient, sleep } from "./api.js";

/** In characters, which fit a request at three bytes each. */
const TEXT_LIMIT = 5000;
/** Other clients can send any ID. */
const STORABLE_ID = /^[\w-]{1,40}$/;

export class ChatHistory {
  #client;
  #call;
  #sid = "";
  #warned = false;
  /** Copies are sent one at a time, which keeps their order. */
  #sending = Promise.resolve();

  /**
   * @param {import("./api.js").MeetingClient} client
   * @param {import("/assets/meeting.js").Meeting} call
   */
  constructor(client, call) {
    this.#client = client;
    this.#call = call;
  }

  /** @param {{id: string, text: string}} message */
  keep({ id, text }) {
    const shown = [...this.#call.panel.rows.keys()].map((key) => key.split("/").at(-1)).concat(id);
    const follows = shown[shown.indexOf(id) - 1]?.match(STORABLE_ID)?.[0];
    const body = { id, follows, text: text.length > TEXT_LIMIT ? `${text.slice(0, TEXT_LIMIT)}…` : text };
    this.#sending = this.#sending.then(() => this.#client.request("POST", "/chat", { body, keepalive: true })).catch((err) => {
      if (!this.#warned && codeOf(err) !== "restricted") this.#call.notice(t("chatNotKept"), true);
      this.#warned = true;
    });
  }

  /** Loads the history for each new session: twice, because the copy of the latest message may still be on its way. */
  async follow() {
    const { session: { sid }, signal } = this.#call;
    if (sid === this.#sid) return;
    this.#sid = sid;
    for (let loads = 0, pause = POLL_INTERVAL; loads < 2 && sid === this.#sid && !signal.aborted; pause *= 2) {
      loads += await this.#load().then(() => 1, (err) => (isTransient(err) ? 0 : 1));
      await sleep(pause, signal);
    }
  }

  async #load() {
    const { messages, entered } = await this.#client.request("GET", `/chat?entered=${memory.get(`entered-${this.#client.id}`) ?? ""}`);
    memory.set(`entered-${this.#client.id}`, entered);
    const { panel, session, signal } = this.#call;
    for (const { id, identity: from, name, role, text = "", sent_ms: timestamp } of signal.aborted ? [] : messages) {
      const person = session.roster.people.get(from), mine = from === session.roster.me;
      const message = session.chat.once({ id, from, text, timestamp, earlier: true, delivery: mine ? "sent" : undefined });
      if (message) panel.add(message, person?.shortName ?? name, marks(person ?? { role }), mine);
    }
  }
}
