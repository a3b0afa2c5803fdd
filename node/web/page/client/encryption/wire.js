// @ts-check
// Signs and verifies the messages of proto/livekit/keys.proto.
import { KeyVersion, decodeKeyEnvelope, decodeKeyMessage, encodeKeyEnvelope, encodeKeyMessage } from "../messages.js";
import { vector } from "./bytes.js";

/** @import { KeyMessage, KeyMessageInit } from "../messages.js" */

/**
 * @typedef {object} Signatory
 * @property {import("./primitives.js").Primitives} keys
 * @property {Uint8Array} context from contextOf
 */

/** In bytes: a node forwards no larger packet. */
export const MESSAGE_SIZE_LIMIT = 64_000;

/**
 * @param {string} meeting the ID in the link
 * @param {string} room the main room or a group's
 */
export const contextOf = (meeting, room) => vector(meeting, room);

/**
 * Returns HPKE's info for the channel from a key holder to a member.
 * @param {Uint8Array} context
 * @param {Uint8Array} term
 * @param {Uint8Array} holder a signature key
 * @param {Uint8Array} member a signature key
 */
export const channelInfo = (context, term, holder, member) => vector("maille 2 channel", context, term, holder, member);

/**
 * @param {Uint8Array} context
 * @param {Uint8Array} body
 */
const signedData = (context, body) => vector("maille 2 message", context, body);

/**
 * @param {Signatory} signatory
 * @param {KeyMessageInit} message
 */
export async function sign({ keys, context }, message) {
  const body = encodeKeyMessage(message), signature = await keys.sign(signedData(context, body));
  return encodeKeyEnvelope({ signer: keys.signer, body, signature, version: KeyVersion.CURRENT });
}

/**
 * @param {Uint8Array} payload
 * @returns {number | undefined} the KeyVersion that it claims, unless it is malformed
 */
export function versionOf(payload) {
  try {
    const envelope = payload.length <= MESSAGE_SIZE_LIMIT ? decodeKeyEnvelope(payload) : undefined;
    return envelope?.signature.length ? envelope.version : undefined;
  } catch {
    return undefined;
  }
}

/**
 * @param {Signatory} signatory
 * @param {Uint8Array} payload
 * @returns {Promise<{signer: Uint8Array, message: KeyMessage} | null>} null unless it is signed for this room
 */
export async function verify({ keys, context }, payload) {
  if (payload.length > MESSAGE_SIZE_LIMIT) return null;
  try {
    const { signer, body, signature } = decodeKeyEnvelope(payload);
    const valid = await keys.verify(signer, signature, signedData(context, body));
    return valid ? { signer, message: decodeKeyMessage(body) } : null;
  } catch {
    return null;
  }
}
