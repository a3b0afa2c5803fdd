// @ts-check
// Keeps the user's choice "several people share this microphone" and the participant attribute in agreement, in both
// directions, because a host can change the attribute too. It does not change the page.
import { tabMemory } from "./browser/storage.js";
import { memory } from "./names.js";

const ATTRIBUTE = "maille.room_microphone", MEMORY_KEY = "room-microphone";
const RESEND_INTERVAL = 10000; // ms; a request can be lost with the connection

/** @param {{attributes: Record<string, string>}} participant */
export const hasRoomMicrophone = ({ attributes }) => attributes[ATTRIBUTE] === "true";

/**
 * The browser remembers the user's choice for every meeting. A host's choice overrides it, but only in this room and
 * this tab.
 */
export class RoomMicrophone {
  #tabKey;
  /** Whether the user's last choice still has to reach the node. */
  #pending = false;
  /** @type {{sid: string, marked: boolean, at: number} | undefined} the request that has had no effect yet */
  #sent;
  /** @type {{sid: string, marked: boolean} | undefined} what the node last reported */
  #reported;

  /** @param {string} room */
  constructor(room) {
    this.#tabKey = `${MEMORY_KEY}.${room}`;
    this.marked = (tabMemory.get(this.#tabKey) ?? memory.get(MEMORY_KEY)) === "on";
  }

  /** @param {boolean} marked the user's own choice */
  choose(marked) {
    this.#keep(marked);
    memory.set(MEMORY_KEY, marked ? "on" : "off");
    this.#pending = true;
  }

  /** @param {boolean} marked */
  #keep(marked) {
    this.marked = marked;
    tabMemory.set(this.#tabKey, marked ? "on" : "off");
  }

  /**
   * Adopts a host's change, or sends the choice that the node lacks.
   * @param {object} session
   * @param {{sid: string, attributes: Record<string, string>}} [session.self]
   * @param {{roomMicrophones?: boolean}} session.transcription
   * @param {(request: object) => void} session.send
   * @param {number} now in ms
   * @returns {boolean} whether a host has changed the mark
   */
  follow(session, now) {
    if (!session.self) return false;
    const before = this.#reported, { sid } = session.self, marked = hasRoomMicrophone(session.self);
    this.#reported = { sid, marked };
    const sent = this.#sent;
    // Otherwise the effect of a request would look like a host's change, once the user has changed their mind.
    if (sent?.sid === sid && sent.marked !== marked && now - sent.at < RESEND_INTERVAL) return false;
    this.#sent = undefined;
    if (marked === this.marked) {
      this.#pending = false;
      return false;
    }
    // A new session lacks the mark if it has a new token, so only its presence can be a host's decision.
    const changed = before?.sid === sid ? marked !== before.marked : marked;
    if (changed && !this.#pending) {
      this.#keep(marked);
      return true;
    }
    if (session.transcription.roomMicrophones) {
      this.#sent = { sid, marked: this.marked, at: now };
      session.send({ updateMetadata: { attributes: { [ATTRIBUTE]: this.marked ? "true" : "" } } });
    }
    return false;
  }
}
