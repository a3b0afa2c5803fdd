// @ts-check
// A page's private keys for one call, and all the cryptography and randomness that the key agreement uses.
import { EMPTY, bigEndian, concat, equal, vector } from "./bytes.js";
import { setupRecipient, setupSender } from "./hpke.js";

/** @import { Exporter, Kem } from "./hpke.js" */

/**
 * @typedef {object} Primitives the promises reject on malformed input
 * @property {Uint8Array} signer the public signature key
 * @property {ReadonlyMap<number, Uint8Array>} publicKeys by KEM, the best first
 * @property {(size: number) => Uint8Array} random
 * @property {(key: Uint8Array) => Promise<Uint8Array>} derive the next epoch's key, which tells nothing of this one
 * @property {(data: Uint8Array) => Promise<Uint8Array>} sign
 * @property {(signer: Uint8Array, signature: Uint8Array, data: Uint8Array) => Promise<boolean>} verify
 * @property {(kem: number, publicKey: Uint8Array, info: Uint8Array) => Promise<Offer>} encapsulate
 * @property {(kem: number, encapsulation: Uint8Array, info: Uint8Array) => Promise<Channel>} decapsulate
 *
 * @typedef {{encapsulation: Uint8Array, channel: Channel}} Offer
 *
 * @typedef {object} Channel from the key holder to one member. It must wrap only one key for each epoch.
 * @property {(epoch: number, key: Uint8Array) => Promise<Uint8Array>} wrap
 * @property {(epoch: number, wrapped: Uint8Array) => Promise<Uint8Array>} unwrap
 */

/** Each wrapping key encrypts one value, so the nonce is constant. */
const WRAPPING = { name: "AES-GCM", iv: new Uint8Array(12) };

/**
 * @param {Exporter} exporter
 * @returns {Channel}
 */
function channelOf(exporter) {
  /** @type {(use: "encrypt" | "decrypt") => Channel["wrap"]} */
  const operation = (use) => async (epoch, data) => {
    const secret = await exporter(vector("maille 2 wrap", bigEndian(epoch, 4)));
    const key = await crypto.subtle.importKey("raw", secret, WRAPPING.name, false, [use]);
    return new Uint8Array(await crypto.subtle[use](WRAPPING, key, concat(data)));
  };
  return { wrap: operation("encrypt"), unwrap: operation("decrypt") };
}

/**
 * @param {Kem[]} kems the best first
 * @returns {Promise<Primitives>}
 */
export async function generatePrimitives(kems) {
  const { subtle } = crypto;
  const pair = /** @type {CryptoKeyPair} */ (await subtle.generateKey("Ed25519", false, ["sign", "verify"]));
  /** @type {{signer: Uint8Array, key: Promise<CryptoKey>} | undefined} most messages are the key holder's */
  let last;
  /** @param {number} id */
  function kemOf(id) {
    const kem = kems.find((candidate) => candidate.id === id);
    if (!kem) throw new Error(`unsupported KEM ${id}`);
    return kem;
  }
  return {
    signer: new Uint8Array(await subtle.exportKey("raw", pair.publicKey)),
    publicKeys: new Map(kems.map(({ id, publicKey }) => [id, publicKey])),
    random: (size) => crypto.getRandomValues(new Uint8Array(size)),
    async derive(key) {
      const secret = await subtle.importKey("raw", concat(key), "HKDF", false, ["deriveBits"]);
      const parameters = { name: "HKDF", hash: "SHA-256", salt: EMPTY, info: vector("maille 2 next epoch") };
      return new Uint8Array(await subtle.deriveBits(parameters, secret, 8 * key.length));
    },
    sign: async (data) => new Uint8Array(await subtle.sign("Ed25519", pair.privateKey, concat(data))),
    async verify(signer, signature, data) {
      if (!last || !equal(last.signer, signer)) {
        last = { signer, key: subtle.importKey("raw", concat(signer), "Ed25519", true, ["verify"]) };
      }
      return subtle.verify("Ed25519", await last.key, concat(signature), concat(data));
    },
    async encapsulate(kem, publicKey, info) {
      const { encapsulation, exporter } = await setupSender(kemOf(kem), publicKey, info);
      return { encapsulation, channel: channelOf(exporter) };
    },
    decapsulate: async (kem, encapsulation, info) => channelOf(await setupRecipient(kemOf(kem), encapsulation, info)),
  };
}
