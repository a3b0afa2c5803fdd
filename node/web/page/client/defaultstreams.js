// @ts-check
// libwebrtc plays an SSRC that no offer names through a default stream. That has a receiver's transform only if the
// receiver has started without an SSRC, so a node could otherwise be heard and seen in an end-to-end encrypted meeting.
// bench/e2e/acts/encryption/unsignalled.mjs checks this behaviour.

/** In ms after an offer has retired an SSRC, when its last packets can have arrived. */
const CHECK_DELAYS = [200, 1000, 3000, 10_000];

/**
 * The offer is the adversary's, so lines end where they do for libwebrtc, and a section with two MIDs loses its SSRCs.
 * @param {string} sdp
 * @param {(string | null)[]} kept the MIDs of the sections that keep theirs
 */
export const withoutSSRCs = (sdp, kept) => sdp.split(/(?<=\n)(?=m=)/).map((section) => {
  const lines = section.split(/(?<=\n)/), mids = lines.filter((line) => line.startsWith("a=mid"));
  const keeps = mids.length === 1 && kept.some((mid) => mid !== null && mids[0] === `a=mid:${mid}\r\n`);
  return keeps ? section : lines.filter((line) => !line.startsWith("a=ssrc")).join("");
}).join("");

/** @param {string} sdp */
const ssrcsOf = (sdp) => new Set([...sdp.matchAll(/^a=ssrc:(\d+)/gm)].map(([, ssrc]) => Number(ssrc)));

export class DefaultStreams {
  /** The latest offer. */
  #sdp = "";
  /** @type {number[]} */
  #timers = [];
  #peer;

  /** @param {import("./peers.js").Subscriber} peer */
  constructor(peer) { this.#peer = peer; }

  get #mids() {
    return this.#peer.pc.getTransceivers().filter(({ direction }) => direction !== "stopped").map(({ mid }) => mid);
  }

  /**
   * Starts the receivers of an offer's new sections. Call it just before the offer is applied.
   * @param {string} sdp
   */
  async prepare(sdp) {
    const bare = withoutSSRCs(sdp, this.#mids), named = ssrcsOf(sdp);
    const retires = [...ssrcsOf(this.#sdp)].some((ssrc) => !named.has(ssrc));
    this.#sdp = sdp;
    if (retires) {
      this.#timers.forEach(clearTimeout);
      this.#timers = CHECK_DELAYS.map((delay) => setTimeout(() => this.#peer.step(() => this.#repair()), delay));
    }
    if (bare !== sdp) await this.#peer.remote("offer", bare);
  }

  /**
   * An audio transform feeds only its receiver's newest stream. So a late packet of a retired SSRC, as from the previous
   * node after a move, silences the section until its stream is made again.
   */
  async #repair() {
    const peer = this.#peer, sdp = this.#sdp, named = ssrcsOf(sdp);
    const silenced = [...(await peer.pc.getStats()).values()]
      .filter(({ type, kind, ssrc }) => type === "inbound-rtp" && kind === "audio" && !named.has(ssrc)).map(({ mid }) => mid);
    const bare = withoutSSRCs(sdp, this.#mids.filter((mid) => !silenced.includes(mid)));
    if (bare === sdp) return;
    for (const offer of [bare, sdp]) await peer.remote("offer", offer);
    await peer.answer(sdp);
  }
}
