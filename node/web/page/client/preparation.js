// @ts-check
// What the lobby does ahead of a join, without a token: it opens a signalling socket, and has the browser load WebRTC.
// The node learns nothing from that but the user's address, as from any request. See node/signal/prepared.go.

/**
 * @typedef {object} Prepared
 * @property {WebSocket} ws is open
 * @property {number} setupTime in ms, which its handshake has taken
 */

/** In ms. A socket that closes sooner has not expired, so another one would probably fare no better. */
const SHORTEST_LIFE = 10_000;
/** In bytes. A node reads at most 8 KiB before it has checked a token. */
const TOKEN_LIMIT = 7000;

export class Preparation {
  /** @type {Prepared | undefined} whose socket may still be connecting, or have failed */
  #current;
  #base = "";
  #loaded = false;

  /** @param {string} base the URL of the node to be ready for, or "" for none */
  follow(base) {
    if (base === this.#base) return;
    this.#base = base;
    this.#current?.ws.close();
    this.#current = base ? this.#open(base) : undefined;
    if (base && !this.#loaded) loadWebRTC().catch(() => {}); // the join reports what is wrong
    this.#loaded ||= base !== "";
  }

  /**
   * Hands the socket over, if it is open and can carry the join.
   * @param {string} token
   * @returns {Prepared | undefined}
   */
  take(token) {
    const prepared = this.#current;
    this.#current = undefined; // but #base stays, so that no other is opened until the lobby has withdrawn its wish
    if (prepared?.ws.readyState === WebSocket.OPEN && token.length <= TOKEN_LIMIT) return prepared;
    prepared?.ws.close();
    return undefined;
  }

  /** @param {string} base */
  #open(base) {
    const url = new URL("/rtc/prepare", base.replace(/^http/, "ws")), start = performance.now();
    const prepared = { ws: new WebSocket(url), setupTime: 0 };
    prepared.ws.onopen = () => { prepared.setupTime = performance.now() - start; };
    prepared.ws.onclose = () => {
      const expired = prepared.setupTime > 0 && performance.now() - start > SHORTEST_LIFE;
      if (expired && this.#current === prepared) this.#current = this.#open(base);
    };
    return prepared;
  }
}

/** A tab's first peer connection and offer take much longer than later ones. This one gathers and sends nothing. */
async function loadWebRTC() {
  const pc = new RTCPeerConnection();
  for (const kind of ["audio", "video"]) pc.addTransceiver(kind);
  await pc.createOffer().finally(() => pc.close());
}
