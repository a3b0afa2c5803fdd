// @ts-check
// The two KEMs for HPKE. Each function generates a key pair, which stays in memory.
import { EMPTY, bigEndian, concat } from "./bytes.js";
import { labeledExpand, labeledExtract } from "./hpke.js";

/** @import { Bytes } from "./bytes.js" */
/** @import { Kem } from "./hpke.js" */

/**
 * @typedef {object} Library what a release build adds for browsers without ML-KEM; see node/web/effects
 * @property {object} ml_kem768
 * @property {() => {publicKey: Bytes, secretKey: Bytes}} ml_kem768.keygen
 * @property {(publicKey: Bytes) => {cipherText: Bytes, sharedSecret: Bytes}} ml_kem768.encapsulate
 * @property {(cipherText: Bytes, secretKey: Bytes) => Bytes} ml_kem768.decapsulate
 * @property {(data: Bytes) => Bytes} sha3_256
 */

/** DHKEM(X25519, HKDF-SHA256) of RFC 9180, and MLKEM768-X25519 of draft-ietf-hpke-pq. */
export const CLASSICAL = 0x0020, HYBRID = 0x647a;

/** In bytes, of a public key and of a shared secret. */
const X25519_SIZE = 32;
/** The label of the hybrid's combiner (draft-irtf-cfrg-concrete-hybrid-kems). */
const HYBRID_LABEL = "\\.//^\\";

async function x25519Pair() {
  const pair = /** @type {CryptoKeyPair} */ (await crypto.subtle.generateKey("X25519", false, ["deriveBits"]));
  return {
    publicKey: new Uint8Array(await crypto.subtle.exportKey("raw", pair.publicKey)),
    /**
     * WebCrypto rejects a point of small order, as RFC 9180 requires.
     * @param {Bytes} peer
     */
    async agree(peer) {
      const algorithm = { name: "X25519", public: await crypto.subtle.importKey("raw", peer, "X25519", true, []) };
      return new Uint8Array(await crypto.subtle.deriveBits(algorithm, pair.privateKey, 8 * X25519_SIZE));
    },
  };
}

/**
 * RFC 9180, section 4.1.
 * @returns {Promise<Kem>}
 */
export async function classicalKem() {
  const own = await x25519Pair(), suite = concat("KEM", bigEndian(CLASSICAL, 2));
  /** @type {(shared: Bytes, encapsulation: Bytes, recipient: Bytes) => Promise<Bytes>} */
  const derive = async (shared, encapsulation, recipient) => labeledExpand(
    suite, await labeledExtract(suite, EMPTY, "eae_prk", shared), "shared_secret", concat(encapsulation, recipient));
  return {
    id: CLASSICAL, publicKey: own.publicKey,
    async encapsulate(publicKey) {
      const { publicKey: encapsulation, agree } = await x25519Pair();
      return { secret: await derive(await agree(publicKey), encapsulation, publicKey), encapsulation };
    },
    decapsulate: async (encapsulation) => derive(await own.agree(encapsulation), encapsulation, own.publicKey),
  };
}

/**
 * It rejects in a browser that lacks the algorithm (WICG's "Modern Algorithms in the Web Cryptography API").
 * @returns {Promise<Kem>}
 */
export async function nativeHybridKem() {
  const subtle = /** @type {any} */ (crypto.subtle), name = "MLKEM768-X25519";
  const pair = await subtle.generateKey(name, false, ["encapsulateBits", "decapsulateBits"]);
  return {
    id: HYBRID, publicKey: new Uint8Array(await subtle.exportKey("raw-public", pair.publicKey)),
    async encapsulate(publicKey) {
      const recipient = await subtle.importKey("raw-public", publicKey, name, true, ["encapsulateBits"]);
      const { sharedKey, ciphertext } = await subtle.encapsulateBits(name, recipient);
      return { secret: new Uint8Array(sharedKey), encapsulation: new Uint8Array(ciphertext) };
    },
    decapsulate: async (encapsulation) =>
      new Uint8Array(await subtle.decapsulateBits(name, pair.privateKey, encapsulation)),
  };
}

/**
 * The same KEM from the library's ML-KEM and WebCrypto's X25519. In keys and encapsulations, X25519's part is the last.
 * @param {Library} library
 * @returns {Promise<Kem>}
 */
export async function libraryHybridKem({ ml_kem768: mlkem, sha3_256: sha3 }) {
  const own = await x25519Pair(), { publicKey, secretKey } = mlkem.keygen();
  /** @param {Bytes} bytes */
  const split = (bytes) => [bytes.slice(0, -X25519_SIZE), bytes.slice(-X25519_SIZE)];
  return {
    id: HYBRID, publicKey: concat(publicKey, own.publicKey),
    async encapsulate(recipient) {
      const [lattice, curve] = split(recipient), ephemeral = await x25519Pair();
      const { cipherText, sharedSecret } = mlkem.encapsulate(lattice);
      const secret = sha3(concat(sharedSecret, await ephemeral.agree(curve), ephemeral.publicKey, curve, HYBRID_LABEL));
      return { secret, encapsulation: concat(cipherText, ephemeral.publicKey) };
    },
    async decapsulate(encapsulation) {
      const [lattice, curve] = split(encapsulation), sharedSecret = mlkem.decapsulate(lattice, secretKey);
      return sha3(concat(sharedSecret, await own.agree(curve), curve, own.publicKey, HYBRID_LABEL));
    },
  };
}
