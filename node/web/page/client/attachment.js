// @ts-check
// A file in the chat. Each has its own key, which travels in its message, so the nodes that store the file cannot read
// it unless they can read that message.
import { clip, hex } from "./encryption/bytes.js";

/** @import { Bytes } from "./encryption/bytes.js" */

/**
 * @typedef {object} Attachment all of it is the sender's claim
 * @property {string} id on the nodes
 * @property {string} name
 * @property {number} size in bytes, before encryption
 * @property {string} key in hexadecimal, like digest
 * @property {string} digest SHA-256 of the ciphertext, so that no other reader can replace it
 * @property {boolean} image it may have a preview
 */

/** In bytes: the largest value of meetings.chat_file_mb, and what AES-GCM adds. */
const SIZE_LIMIT = 100_000_000;
export const TAG_SIZE = 16;
/** In bytes. The chat history keeps a description of up to DESCRIPTION_LIMIT. */
const NAME_LIMIT = 200, EXTENSION_LIMIT = 16, DESCRIPTION_LIMIT = 1 << 10;
/** Each key encrypts one file, so the nonce is constant. */
const ALGORITHM = { name: "AES-GCM", iv: new Uint8Array(12) };
const KEY_SIZE = 32;

/**
 * Keeps the extension, and drops what could disguise it, such as a change of the writing direction.
 * @param {string} name
 */
export function cleanName(name) {
  const clean = name.replace(/[\p{Cc}\p{Cs}\p{Bidi_Control}/\\]/gu, "_").replace(/\s+/g, " ").trim() || "_";
  if (clip(clean, NAME_LIMIT) === clean) return clean;
  const extension = clip(clean.match(/\.[^.]*$/)?.[0] ?? "", EXTENSION_LIMIT);
  return clip(clean, NAME_LIMIT - EXTENSION_LIMIT) + extension;
}

/**
 * @param {string | undefined} description an Attachment in JSON
 * @returns {Attachment | undefined} undefined unless it is well-formed
 */
export function readAttachment(description) {
  if (!description || description.length > DESCRIPTION_LIMIT) return undefined;
  try {
    const { id, name, size, key, digest, image } = JSON.parse(description);
    const valid = [id, name, key, digest].every((field) => typeof field === "string") && /^[\w-]{1,64}$/.test(id)
      && [key, digest].every((field) => /^[\da-f]{64}$/.test(field))
      && Number.isInteger(size) && size >= 0 && size <= SIZE_LIMIT;
    return valid ? { id, name: cleanName(name), size, key, digest, image: image === true } : undefined;
  } catch {
    return undefined;
  }
}

/** @param {Bytes} bytes */
const digestOf = async (bytes) => hex(new Uint8Array(await crypto.subtle.digest("SHA-256", bytes)));

/** @param {ArrayBuffer} content */
export async function encryptFile(content) {
  const raw = crypto.getRandomValues(new Uint8Array(KEY_SIZE));
  const key = await crypto.subtle.importKey("raw", raw, ALGORITHM.name, false, ["encrypt"]);
  const ciphertext = new Uint8Array(await crypto.subtle.encrypt(ALGORITHM, key, content));
  return { ciphertext, key: hex(raw), digest: await digestOf(ciphertext) };
}

/**
 * @param {Attachment} attachment
 * @param {Bytes} ciphertext
 * @returns {Promise<ArrayBuffer>} rejects unless it is the file that the sender has described
 */
export async function decryptFile({ key, digest }, ciphertext) {
  if (await digestOf(ciphertext) !== digest) throw new Error("the file differs from its description");
  const raw = Uint8Array.from(key.match(/../g) ?? [], (byte) => parseInt(byte, 16));
  const imported = await crypto.subtle.importKey("raw", raw, ALGORITHM.name, false, ["decrypt"]);
  return crypto.subtle.decrypt(ALGORITHM, imported, ciphertext);
}
