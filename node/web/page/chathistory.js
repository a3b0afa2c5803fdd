// @ts-check
// Shows the earlier chat messages that the server lets the user read.
import { t } from "./i18n.js";
import { marks } from "./names.js";

/** @typedef {{id: string, identity: string, name?: string, role?: string, text?: string, sent_ms: number}} Copy */

/** In characters, which fit a request at three bytes each. */
const TEXT_LIMIT = 5000;
/** Other clients can send any ID. */
const STORABLE_ID = /^[\w-]{1,40}$/;
/** In ms. */
const REQUEST_TIMEOUT = 4000, RETRY_INTERVAL = 1000;
/** These attempts outlast a failover. */
const ATTEMPT_LIMIT = 12;
/** In ms, before each load. The copy of the latest message may be on its way, for longer after a failover. */
const JOIN_PAUSES = [0, 2000], REJOIN_PAUSES = [0, 2000, 4000, 8000];

/** @param {number} ms */
const sleep = (ms) => new Promise((resolve) => { setTimeout(resolve, ms); });

/**
 * The meeting service gives each tab of a person its own identity, and a new one after they have left.
 * @param {string} identity
 */
const personOf = (identity) => identity.replace(/^(?:host|user|guest)-([a-z2-7]{16})-\w+$/, "$1");

export class ChatHistory {
  #call;
  #sid = "";
  #warned = false;
  /** Copies are sent one at a time, which keeps their order. */
  #sending = Promise.resolve();

  /** @param {import("./meeting.js").Meeting} call */
  constructor(call) {
    this.#call = call;
  }

  /**
   * Uploads a copy if the session's node, like those up to v1.2.0, does not record the chat.
   * @param {import("./client/outbox.js").Message} message that the node has acknowledged
   */
  keep({ id, text, sentAt }) {
    if (this.#call.session.socket?.features.recordsChat) return;
    const shown = [...this.#call.panel.rows.keys()].map((key) => key.split("/").at(-1)).concat(id);
    const follows = shown[shown.indexOf(id) - 1]?.match(STORABLE_ID)?.[0];
    const copy = { id, follows, text: text.length > TEXT_LIMIT ? `${text.slice(0, TEXT_LIMIT)}…` : text };
    this.#sending = this.#sending.then(async () => {
      const response = await this.#request(() => ({
        method: "POST", keepalive: true, body: JSON.stringify({ ...copy, age_ms: Math.max(0, Date.now() - sentAt) }),
      }));
      if (response?.ok || this.#warned || this.#call.signal.aborted) return;
      this.#warned = true;
      this.#call.notice(t("chatNotKept"), true);
    });
  }

  /** Loads the history for each new session. A resumed one gets what it has missed from the room. */
  async follow() {
    const { session: { sid }, signal } = this.#call;
    if (sid === this.#sid) return;
    const pauses = this.#sid ? REJOIN_PAUSES : JOIN_PAUSES;
    this.#sid = sid;
    for (const pause of pauses) {
      await sleep(pause);
      if (sid !== this.#sid || signal.aborted) return;
      const response = await this.#request(() => ({}));
      const history = response?.ok && await response.json().catch(() => null);
      if (!history || signal.aborted || sid !== this.#call.session.sid) continue; // it may be of another room
      for (const message of history.deleted ?? []) this.#call.deleted(message);
      this.#show(history.messages);
    }
  }

  /**
   * Starts with the session's node, and tries the others while one is unreachable, busy or of an earlier release.
   * @param {() => RequestInit} options
   * @returns {Promise<Response | undefined>}
   */
  async #request(options) {
    const { session, signal } = this.#call;
    for (let attempt = 0; attempt < ATTEMPT_LIMIT && (attempt === 0 || !signal.aborted); attempt++) {
      const response = await fetch(new URL("/rtc/chat", session.bases[attempt % session.bases.length]), {
        ...options(), headers: { Authorization: `Bearer ${session.token}` },
        signal: AbortSignal.timeout(REQUEST_TIMEOUT),
      }).catch(() => undefined);
      if (response?.ok || [400, 401, 403].includes(response?.status ?? 0)) return response;
      await sleep(RETRY_INTERVAL);
    }
    return undefined;
  }

  /** @param {Copy[]} messages */
  #show(messages) {
    const { panel, session: { chat, roster } } = this.#call;
    for (const { id, identity: from, name = from, role, text = "", sent_ms: timestamp } of messages) {
      const person = roster.people.get(from), mine = personOf(from) === personOf(roster.me);
      const message = chat.once({ id, from, text, timestamp, earlier: true, delivery: mine ? "sent" : undefined });
      if (message) panel.add(message, person?.shortName ?? name, marks(person ?? { role }), mine);
    }
  }
}
