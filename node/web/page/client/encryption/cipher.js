// @ts-check
// Encrypts and decrypts with a keyring's epochs. It owns the counters, and so there is one for each signature key.
import { CHAT_RETENTION, Keyring, MEDIA_RETENTION } from "./keyring.js";
import { decrypt, deriveKey, encrypt, readHeader } from "./sframe.js";

/** @import { Bytes } from "./bytes.js" */
/** @import { Epoch } from "./keyring.js" */
/** @typedef {{plaintext: Bytes, epoch: Epoch, sender: import("./members.js").Member}} Opened */

/** What a frame contains. Each kind has its own keys and counter. */
export const CHAT = 0, AUDIO = 1, VIDEO = 2;
/** A key ID has 12 bits for the epoch's tag, 8 for the sender's position, and 4 for the kind. */
const TAG_SHIFT = 12, POSITION_SHIFT = 4, POSITION_MASK = 0xff, KIND_MASK = 0xf;
/** The least audio frames of an epoch that are remembered: what 8 speakers send until the key rotates. */
const REPLAY_LIMIT = 120_000;
/** In bytes, from the end of a frame's authentication tag. A number holds them exactly. */
const FINGERPRINT_SIZE = 6;

/** @param {Uint8Array} frame */
export const tagOf = (frame) => Math.floor((readHeader(frame)?.keyID ?? NaN) / 2 ** TAG_SHIFT);

export class Cipher {
  /** Is replaced for each room. */
  keyring = new Keyring();
  /** By kind. They never restart, so no nonce repeats, even if an epoch is used again. */
  #counters = [0, 0, 0];
  /** @type {WeakMap<Epoch, Map<number, Promise<import("./sframe.js").FrameKey>>>} */
  #keys = new WeakMap();
  /** @type {WeakMap<Epoch, Played>} */
  #played = new WeakMap();

  /**
   * @param {Epoch} epoch
   * @param {number} id
   */
  #key(epoch, id) {
    const keys = this.#keys.get(epoch) ?? new Map(), key = keys.get(id) ?? deriveKey(epoch.key, id);
    this.#keys.set(epoch, keys.set(id, key));
    return key;
  }

  /**
   * @param {Epoch} epoch from Keyring.sending
   * @param {number} kind
   * @param {Bytes} plaintext
   * @param {Uint8Array} metadata
   * @returns {Promise<Bytes | null>} null if a removal has blocked the epoch meanwhile
   */
  async seal(epoch, kind, plaintext, metadata) {
    const counter = this.#counters[kind]++, id = (epoch.tag << TAG_SHIFT) | (epoch.position << POSITION_SHIFT) | kind;
    const frame = await encrypt(await this.#key(epoch, id), counter, plaintext, metadata);
    return epoch.blockedAt === Infinity ? frame : null;
  }

  /**
   * @param {number} kind
   * @param {Bytes} frame
   * @param {Uint8Array} metadata
   * @param {number} now
   * @returns {Promise<Opened | null>} null without the key, and for a forged frame or replayed audio
   */
  async open(kind, frame, metadata, now) {
    const header = readHeader(frame);
    if (!header || (header.keyID & KIND_MASK) !== kind) return null;
    const { keyID } = header, position = (keyID >> POSITION_SHIFT) & POSITION_MASK;
    const tag = Math.floor(keyID / 2 ** TAG_SHIFT), retention = kind === CHAT ? CHAT_RETENTION : MEDIA_RETENTION;
    for (const epoch of this.keyring.receiving(tag, retention, now)) {
      const sender = epoch.members[position];
      if (!sender || position === epoch.position) continue;
      const played = kind === AUDIO ? this.#playedIn(epoch) : undefined;
      if (played?.has(frame)) continue; // most redundant blocks end here
      const plaintext = await decrypt(await this.#key(epoch, keyID), header, frame, metadata);
      if (!plaintext || played?.has(frame)) continue; // another stream can have had the frame meanwhile
      played?.add(frame);
      return { plaintext, epoch, sender };
    }
    return null;
  }

  /** @param {Epoch} epoch */
  #playedIn(epoch) {
    const played = this.#played.get(epoch) ?? new Played();
    this.#played.set(epoch, played);
    return played;
  }
}

/** @param {Uint8Array} frame */
const fingerprintOf = (frame) => frame.subarray(-FINGERPRINT_SIZE).reduce((sum, byte) => 256 * sum + byte, 0);

/** Recognises a frame by its tag. Any member can encrypt under another's key ID, and so use up a window of counters. */
class Played {
  /** @type {Set<number>} */
  #recent = new Set();
  /** @type {Set<number>} */
  #older = new Set();

  /** @param {Uint8Array} frame */
  has(frame) {
    const fingerprint = fingerprintOf(frame);
    return this.#recent.has(fingerprint) || this.#older.has(fingerprint);
  }

  /** @param {Uint8Array} frame */
  add(frame) {
    if (this.#recent.size >= REPLAY_LIMIT) [this.#older, this.#recent] = [this.#recent, new Set()];
    this.#recent.add(fingerprintOf(frame));
  }
}
