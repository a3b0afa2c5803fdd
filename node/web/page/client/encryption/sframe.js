// @ts-check
// SFrame (RFC 9605) with the cipher suite AES_256_GCM_SHA512_128. Key IDs and counters are limited to 2^53 - 1.
import { EMPTY, bigEndian, concat } from "./bytes.js";

/** @import { Bytes } from "./bytes.js" */

/**
 * @typedef {{keyID: number, counter: number, size: number}} Header size is in bytes
 * @typedef {{id: number, key: CryptoKey, salt: Uint8Array}} FrameKey
 */

const SUITE = 0x0005;
/** In bytes. */
const KEY_SIZE = 32, NONCE_SIZE = 12;
/** In each half of the first byte, this bit says that the other three are a length instead of the value. */
const EXTENDED = 0b1000;

/**
 * @param {number} value
 * @returns {[number, Uint8Array]} its half of the first byte, and the bytes that follow
 */
function writeField(value) {
  if (value < EXTENDED) return [value, EMPTY];
  let size = 1;
  while (value >= 256 ** size) size++;
  return [EXTENDED | (size - 1), bigEndian(value, size)];
}

/**
 * Section 4.3.
 * @param {number} keyID
 * @param {number} counter
 */
export function writeHeader(keyID, counter) {
  const [high, keyBytes] = writeField(keyID), [low, counterBytes] = writeField(counter);
  return concat([(high << 4) | low], keyBytes, counterBytes);
}

/**
 * @param {Uint8Array} frame
 * @returns {Header | null} null if it is truncated, or a value is too large
 */
export function readHeader(frame) {
  let size = 1;
  const [keyID, counter] = [frame[0] >> 4, frame[0] & 0xf].map((half) => {
    if (half < EXTENDED) return half;
    let value = 0;
    for (let left = half - EXTENDED; left >= 0; left--) value = value * 256 + frame[size++];
    return value;
  });
  const valid = size <= frame.length && Number.isSafeInteger(keyID) && Number.isSafeInteger(counter);
  return valid ? { keyID, counter, size } : null;
}

/**
 * Section 4.4.2.
 * @param {Uint8Array} baseKey
 * @param {number} id
 * @returns {Promise<FrameKey>}
 */
export async function deriveKey(baseKey, id) {
  const { subtle } = crypto, base = await subtle.importKey("raw", concat(baseKey), "HKDF", false, ["deriveBits"]);
  /** @type {(label: string, size: number) => Promise<ArrayBuffer>} */
  const derive = (label, size) => subtle.deriveBits({
    name: "HKDF", hash: "SHA-512", salt: EMPTY, info: concat(label, bigEndian(id, 8), bigEndian(SUITE, 2)),
  }, base, 8 * size);
  const [key, salt] = await Promise.all([
    derive("SFrame 1.0 Secret key ", KEY_SIZE), derive("SFrame 1.0 Secret salt ", NONCE_SIZE),
  ]);
  const usable = await subtle.importKey("raw", key, "AES-GCM", false, ["encrypt", "decrypt"]);
  return { id, key: usable, salt: new Uint8Array(salt) };
}

/**
 * @param {FrameKey} key
 * @param {number} counter
 * @param {Bytes} additionalData
 */
const parameters = ({ salt }, counter, additionalData) =>
  ({ name: "AES-GCM", iv: bigEndian(counter, NONCE_SIZE).map((byte, i) => byte ^ salt[i]), additionalData });

/**
 * Section 4.4.3. The caller must never repeat a counter with one key.
 * @param {FrameKey} key
 * @param {number} counter
 * @param {Bytes} plaintext
 * @param {Uint8Array} metadata is authenticated, but not included
 */
export async function encrypt(key, counter, plaintext, metadata) {
  const header = writeHeader(key.id, counter);
  const sealed = await crypto.subtle.encrypt(parameters(key, counter, concat(header, metadata)), key.key, plaintext);
  return concat(header, new Uint8Array(sealed));
}

/**
 * Section 4.4.4.
 * @param {FrameKey} key
 * @param {Header} header of the frame
 * @param {Bytes} frame
 * @param {Uint8Array} metadata
 * @returns {Promise<Bytes | null>} null unless the frame is authentic
 */
export async function decrypt(key, { counter, size }, frame, metadata) {
  const algorithm = parameters(key, counter, concat(frame.subarray(0, size), metadata));
  try {
    return new Uint8Array(await crypto.subtle.decrypt(algorithm, key.key, frame.subarray(size)));
  } catch {
    return null;
  }
}
