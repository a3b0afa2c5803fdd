// @ts-check
// What one page tells another about private messages: ChatNote in proto/livekit/keys.proto.
import { Topic } from "./messages.js";

/**
 * @typedef {Record<"received" | "retracted" | "erased", string[]>} Note the IDs of messages
 * @typedef {{identity: string, key?: string}} Peer key is their signer in an end-to-end encrypted meeting
 */

/** In a note, so that it stays below the 2 KiB that a node forwards while the chat is closed. */
export const NOTE_ID_LIMIT = 20;
/** In bytes. The page's IDs have up to 32 characters. */
const NOTE_SIZE_LIMIT = 2 << 10, ID_LIMIT = 40;

/** @param {unknown} id */
export const fitsInNote = (id) => typeof id === "string" && id !== "" && id.length <= ID_LIMIT;

/**
 * @param {Partial<Record<keyof Note, unknown>>} fields from another page
 * @returns {Note}
 */
export function cleanNote({ received, retracted, erased }) {
  const ids = (/** @type {unknown} */ list) =>
    (Array.isArray(list) ? list.slice(0, NOTE_ID_LIMIT).filter(fitsInNote) : []);
  return { received: ids(received), retracted: ids(retracted), erased: ids(erased) };
}

/**
 * @param {Peer} to
 * @param {Note} note
 */
export const notePacket = ({ identity }, note) => ({
  destinationIdentities: [identity],
  user: { topic: Topic.CHAT_NOTE, payload: new TextEncoder().encode(JSON.stringify(note)) },
});

/**
 * @param {import("./messages.js").DataPacket} packet
 * @returns {Note | null}
 */
export function readNote({ participantIdentity: from, user }) {
  if (!from || user?.topic !== Topic.CHAT_NOTE || user.payload.length > NOTE_SIZE_LIMIT) return null;
  try {
    return cleanNote(JSON.parse(new TextDecoder().decode(user.payload)));
  } catch {
    return null;
  }
}
