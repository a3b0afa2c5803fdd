// @ts-check
// HPKE (RFC 9180) in base mode, with HKDF-SHA256 and the export-only AEAD. WebCrypto's HKDF cannot run its two steps
// separately, so they are its HMAC here (RFC 5869, section 2).
import { EMPTY, bigEndian, concat } from "./bytes.js";

/** @import { Bytes } from "./bytes.js" */

/**
 * @typedef {object} Kem a key encapsulation mechanism with one key pair
 * @property {number} id in IANA's registry
 * @property {Bytes} publicKey
 * @property {(publicKey: Bytes) => Promise<{secret: Bytes, encapsulation: Bytes}>} encapsulate
 * @property {(encapsulation: Bytes) => Promise<Bytes>} decapsulate
 *
 * @typedef {(context: Uint8Array) => Promise<Bytes>} Exporter derives a secret of SECRET_SIZE
 */

const HKDF_SHA256 = 0x0001, EXPORT_ONLY = 0xffff, BASE_MODE = 0;
/** In bytes. One block of HKDF-Expand, which is all that anything here derives. */
const SECRET_SIZE = 32;
const HMAC = { name: "HMAC", hash: "SHA-256" };

/** @param {Bytes} secret */
const hmacKey = (secret) => crypto.subtle.importKey("raw", secret, HMAC, false, ["sign"]);

/**
 * @param {CryptoKey} key
 * @param {Bytes} data
 */
const hmac = async (key, data) => new Uint8Array(await crypto.subtle.sign(HMAC, key, data));

/**
 * @param {Uint8Array} suite
 * @param {Bytes} salt HMAC pads an empty one with zeros, but WebCrypto refuses it
 * @param {string} label
 * @param {Uint8Array} input
 */
export async function labeledExtract(suite, salt, label, input) {
  const key = await hmacKey(salt.length ? salt : new Uint8Array(SECRET_SIZE));
  return hmac(key, concat("HPKE-v1", suite, label, input));
}

/**
 * @param {Uint8Array} suite
 * @param {Bytes | CryptoKey} secret
 * @param {string} label
 * @param {Uint8Array} info
 */
export async function labeledExpand(suite, secret, label, info) {
  const key = secret instanceof Uint8Array ? await hmacKey(secret) : secret;
  return hmac(key, concat(bigEndian(SECRET_SIZE, 2), "HPKE-v1", suite, label, info, [1]));
}

/**
 * Sections 5.1 and 5.3.
 * @param {number} kem
 * @param {Bytes} sharedSecret
 * @param {Uint8Array} info
 * @returns {Promise<Exporter>}
 */
async function keySchedule(kem, sharedSecret, info) {
  const suite = concat("HPKE", ...[kem, HKDF_SHA256, EXPORT_ONLY].map((id) => bigEndian(id, 2)));
  const [pskHash, infoHash, secret] = await Promise.all([
    labeledExtract(suite, EMPTY, "psk_id_hash", EMPTY), labeledExtract(suite, EMPTY, "info_hash", info),
    labeledExtract(suite, sharedSecret, "secret", EMPTY),
  ]);
  const scheduleContext = concat([BASE_MODE], pskHash, infoHash);
  const exporterSecret = await hmacKey(await labeledExpand(suite, secret, "exp", scheduleContext));
  return (context) => labeledExpand(suite, exporterSecret, "sec", context);
}

/**
 * @param {Kem} kem
 * @param {Uint8Array} publicKey the recipient's
 * @param {Uint8Array} info
 */
export async function setupSender(kem, publicKey, info) {
  const { secret, encapsulation } = await kem.encapsulate(concat(publicKey));
  return { encapsulation, exporter: await keySchedule(kem.id, secret, info) };
}

/**
 * @param {Kem} kem
 * @param {Uint8Array} encapsulation
 * @param {Uint8Array} info
 */
export const setupRecipient = async (kem, encapsulation, info) =>
  keySchedule(kem.id, await kem.decapsulate(concat(encapsulation)), info);
