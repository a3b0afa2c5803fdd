// @ts-check
// Encrypts the frames of one sender, or decrypts those of one receiver. A frame that cannot be processed is dropped.
import { EMPTY, concat } from "./bytes.js";
import { AUDIO, VIDEO, tagOf } from "./cipher.js";
import { joinSealedVideo, readRED, splitClearVideo, splitSealedVideo, videoMetadata, writeRED } from "./framing.js";
import { isNamed } from "./members.js";

/** @import { Bytes } from "./bytes.js" */

/**
 * @typedef {object} Frame
 * @property {Bytes} data
 * @property {string} mimeType in lower case, or "" if it is unknown
 * @property {boolean} keyframe
 * @property {number} timestamp of RTP
 *
 * @typedef {object} Keys what the streams of a call share
 * @property {import("./cipher.js").Cipher} cipher
 * @property {() => number} now in ms
 * @property {() => Promise<void>} changed resolves when the keyring may have changed, and at least ten times a second
 */

const OPUS = "audio/opus", RED = "audio/red";
/** In ms, for which frames wait for a key, as after a removal. They are then dropped until it arrives. */
const SEND_TIMEOUT = 500, RECEIVE_TIMEOUT = 1000;
/** In ms, between two requests for a keyframe. */
const REQUEST_INTERVAL = 500;
/** In ms after the last dropped frame, when a keyframe is requested although no frame follows, as for a still slide. */
const STILL_TIMEOUT = 1000;
/** The sent frames that are kept for redundant blocks. */
const REDUNDANCY_LIMIT = 10;

/** Asks for a keyframe after frames of a video were dropped, because the following ones cannot be decoded. */
class Recovery {
  #broken = false;
  #requestedAt = -Infinity;
  #dueAt = Infinity;
  #request;

  /** @param {() => void} request */
  constructor(request) { this.#request = request; }

  /**
   * @param {Frame} frame
   * @param {boolean} passed
   * @param {number} now
   */
  note({ keyframe }, passed, now) {
    this.#broken = !passed || (this.#broken && !keyframe);
    this.#dueAt = this.#broken ? (passed ? now : now + STILL_TIMEOUT) : Infinity;
    this.tick(now);
  }

  /** @param {number} now */
  tick(now) {
    if (now < this.#dueAt || now - this.#requestedAt < REQUEST_INTERVAL) return;
    this.#dueAt = Infinity;
    this.#requestedAt = now;
    this.#request();
  }
}

export class Sender {
  /** @type {{timestamp: number, data: Bytes}[]} the latest encrypted audio frames */
  #sent = [];
  /** When the stream last had a key. */
  #keyedAt = -Infinity;
  #keys;

  /**
   * @param {Keys} keys
   * @param {() => void} requestKeyframe
   */
  constructor(keys, requestKeyframe) {
    this.#keys = keys;
    this.recovery = new Recovery(requestKeyframe);
  }

  /**
   * @param {number} kind
   * @param {Bytes} plaintext
   * @param {Uint8Array} metadata
   */
  async #seal(kind, plaintext, metadata) {
    const { cipher, now, changed } = this.#keys;
    for (;;) {
      const epoch = cipher.keyring.sending(now());
      const sealed = epoch && await cipher.seal(epoch, kind, plaintext, metadata);
      if (sealed) this.#keyedAt = now();
      if (sealed || now() - this.#keyedAt >= SEND_TIMEOUT) return sealed ?? null;
      await changed();
    }
  }

  /** @param {Frame} frame */
  async video(frame) {
    const parts = splitClearVideo(frame.mimeType, frame.keyframe, frame.data);
    const body = parts && await this.#seal(VIDEO, parts.body, videoMetadata(parts));
    if (parts) this.recovery.note(frame, body !== null, this.#keys.now());
    return body && joinSealedVideo({ ...parts, body }, frame.keyframe);
  }

  /**
   * A redundant block repeats the ciphertext of its frame, so the receiver recognises it without decrypting it.
   * @param {Frame} frame
   */
  async audio({ data, mimeType, timestamp }) {
    if (!data.length) return data; // silence, with DTX
    if (mimeType === OPUS) return this.#seal(AUDIO, data, EMPTY);
    const blocks = mimeType === RED ? readRED(data) : null, primary = blocks?.pop();
    const sealed = primary && await this.#seal(AUDIO, primary.data, EMPTY);
    if (!blocks || !sealed) return null;
    const redundant = blocks.flatMap((block) => {
      const earlier = this.#sent.find((sent) => sent.timestamp === (timestamp - block.offset) >>> 0);
      return earlier ? [{ ...block, data: earlier.data }] : [];
    });
    this.#sent = [...this.#sent.slice(1 - REDUNDANCY_LIMIT), { timestamp, data: sealed }];
    return writeRED([...redundant, { ...primary, data: sealed }]);
  }
}

export class Receiver {
  /** @type {import("./members.js").Named | undefined} the participant on whose tile a video is shown */
  owner;
  /** @type {{after: unknown, since: number}} it waits once after each epoch, or else any sender could hold it up */
  #awaited = { after: undefined, since: 0 };
  #keys;

  /**
   * @param {Keys} keys
   * @param {() => void} requestKeyframe
   */
  constructor(keys, requestKeyframe) {
    this.#keys = keys;
    this.recovery = new Recovery(requestKeyframe);
  }

  /**
   * @param {number} kind
   * @param {Bytes} sealed
   * @param {Uint8Array} metadata
   */
  async #open(kind, sealed, metadata) {
    const { cipher, now, changed } = this.#keys, tag = tagOf(sealed);
    while (cipher.keyring.expects(tag)) {
      const { latest } = cipher.keyring;
      if (this.#awaited.after !== latest) this.#awaited = { after: latest, since: now() };
      if (now() - this.#awaited.since >= RECEIVE_TIMEOUT) break;
      await changed();
    }
    return cipher.open(kind, sealed, metadata, now());
  }

  /** @param {Frame} frame */
  async video(frame) {
    const parts = splitSealedVideo(frame.data);
    const opened = parts && await this.#open(VIDEO, parts.body, videoMetadata(parts));
    const passed = opened ? isNamed(opened.sender, this.owner) : false;
    this.recovery.note(frame, passed, this.#keys.now());
    return passed && parts && opened ? concat(parts.clear, opened.plaintext) : null;
  }

  /** @param {Frame} frame */
  async audio({ data, mimeType }) {
    if (!data.length) return data;
    if (mimeType === OPUS) return (await this.#open(AUDIO, data, EMPTY))?.plaintext ?? null;
    const blocks = (mimeType === RED && readRED(data)) || [], opened = [];
    let complete = false;
    for (const block of blocks) {
      const plaintext = (await this.#open(AUDIO, block.data, EMPTY))?.plaintext;
      if (plaintext) opened.push({ ...block, data: plaintext });
      complete = Boolean(plaintext); // only the last block, the primary, is needed
    }
    return complete ? writeRED(opened) : null;
  }
}
