// @ts-check
// A session's two peer connections together: it waits until both are connected, and reports when one is lost.
import { isLost } from "./disconnection.js";
import { Target } from "./messages.js";
import { Publisher, Subscriber } from "./peers.js";
import { sleep } from "./sleep.js";
import { Refused } from "./socket.js";

/** @import { ICEServer, SessionDescription, SignalRequestInit } from "./messages.js" */

/**
 * @typedef {object} Handlers
 * @property {(request: SignalRequestInit) => void} send
 * @property {(tracks: Map<string, MediaStreamTrack>) => void} tracks by sid, after each offer of the node
 * @property {(bytes: Uint8Array, reliable: boolean) => void} data
 * @property {() => void} writable the reliable data channel has opened
 * @property {(rejoin: boolean) => void} lost rejoin is true if the session cannot be resumed
 */

/** In ms, for both connections to come up. */
const MEDIA_TIMEOUT = 15_000;
/** In ms, for which a connection may be disconnected and silent before it counts as lost. */
const GRACE_TIME = 3000;
/** Without this option, Chromium lets frames bypass a transform that is set too late. With it, it holds them back. */
const ENCRYPTED = { encodedInsertableStreams: true };

export class PeerPair {
  /** @type {((err?: Error) => void) | null} settles the promise of connected */
  #settle = null;
  /** @type {symbol | null} identifies the grace period that is running */
  #grace = null;
  #closed = false;
  #on;

  /**
   * @param {ICEServer[]} iceServers
   * @param {number} setupTime in ms, which the signalling connection has taken
   * @param {Handlers} on
   * @param {import("./encryption/encryption.js").Encryption} [encryption]
   */
  constructor(iceServers, setupTime, on, encryption) {
    const options = encryption ? ENCRYPTED : {};
    this.#on = on;
    const follow = (/** @type {RTCPeerConnectionState} */ state) => this.#follow(state);
    this.publisher = new Publisher(iceServers, on.send, follow, setupTime, options);
    this.subscriber = new Subscriber(iceServers, on.send, follow, on.tracks, on.data, options);
    if (encryption) this.#encrypt(encryption);
    this.publisher.reliable.onopen = on.writable;
    // A node that ends the session closes the channel too, and its reason may arrive later.
    this.publisher.reliable.onclose = () => setTimeout(() => this.#closed || on.lost(true), GRACE_TIME);
  }

  /**
   * Publications protects the senders.
   * @param {import("./encryption/encryption.js").Encryption} encryption
   */
  #encrypt(encryption) {
    const { pc: sending } = this.publisher, { pc: receiving } = this.subscriber;
    receiving.addEventListener("track", ({ receiver, track }) => encryption.protect(receiver, track.kind));
    for (const pc of [sending, receiving]) {
      pc.addEventListener("signalingstatechange", () => {
        // An m-line that starts inactive has a receiver, but no track event.
        for (const receiver of receiving.getReceivers()) encryption.protect(receiver, receiver.track.kind);
        if (pc.signalingState !== "stable") return;
        encryption.negotiated([...sending.getSenders(), ...receiving.getReceivers()]);
      });
    }
  }

  get #up() {
    const { publisher, subscriber } = this;
    return [publisher, subscriber].every(({ pc }) => pc.connectionState === "connected") && !publisher.restarting;
  }

  /** @returns {Promise<void>} rejects with Refused */
  connected() {
    if (this.#up) return Promise.resolve();
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => this.failAttempt(new Refused("media")), MEDIA_TIMEOUT);
      this.#settle = (err) => {
        clearTimeout(timer);
        this.#settle = null;
        if (err) reject(err);
        else resolve();
      };
    });
  }

  /** @param {Error} err for the promise of connected, if one is pending */
  failAttempt(err) { this.#settle?.(err); }

  cancelGrace() { this.#grace = null; }

  /** @param {RTCPeerConnectionState} [state] to which one of the connections has changed */
  #follow(state) {
    if (this.#closed) return;
    if (this.#up) this.cancelGrace();
    if (this.#settle) {
      if (this.#up) this.#settle();
      else if (state === "failed") this.#settle(new Refused("media"));
    } else if (state === "failed") {
      this.#on.lost(false);
    } else if (state === "disconnected") {
      const grace = this.#grace = Symbol();
      for (const { pc } of [this.publisher, this.subscriber]) this.#awaitRecovery(pc, grace);
    }
  }

  /**
   * Reports a lost connection, unless its grace period has been cancelled or replaced.
   * @param {RTCPeerConnection} pc
   * @param {symbol} grace
   */
  async #awaitRecovery(pc, grace) {
    const lost = await isLost(pc, () => sleep(GRACE_TIME));
    if (!lost || this.#grace !== grace) return;
    this.cancelGrace();
    this.#on.lost(false);
  }

  /** @param {SessionDescription} answer */
  async answered(answer) {
    await this.publisher.answered(answer);
    this.#follow();
  }

  /** @param {import("./messages.js").TrickleRequest} request */
  trickled({ candidateInit, target }) {
    let candidate;
    try {
      candidate = JSON.parse(candidateInit);
    } catch {
      return;
    }
    if (candidate?.candidate) (target === Target.SUBSCRIBER ? this.subscriber : this.publisher).candidate(candidate);
  }

  /** Its fields of a SyncState. */
  get state() {
    const { publisher, subscriber } = this;
    /** @type {(target: number) => (channel: RTCDataChannel) => object} */
    const describe = (target) => ({ label, id }) => ({ label, id: id ?? 0, target });
    return {
      ...subscriber.last,
      dataChannels: [
        ...[publisher.reliable, publisher.lossy].map(describe(Target.PUBLISHER)),
        ...[...subscriber.channels.values()].map(describe(Target.SUBSCRIBER)),
      ],
    };
  }

  /** @param {ICEServer[]} iceServers */
  configure(iceServers) {
    for (const peer of [this.publisher, this.subscriber]) peer.configure(iceServers);
  }

  /** @param {ICEServer[]} iceServers of the node that resumes the session */
  restart(iceServers) {
    this.configure(iceServers);
    this.publisher.negotiate(true);
  }

  close() {
    this.#closed = true;
    this.cancelGrace();
    this.publisher.close();
    this.subscriber.close();
  }
}
