// @ts-check
// Distinguishes a lost connection from lost consent checks (RFC 7675). Firefox sends a check every 4 to 6 s and never
// retransmits it, so two lost packets leave it "disconnected" for that long, while its media continues.

/**
 * Waits until a peer connection is connected, or has received nothing for a whole interval.
 * @param {RTCPeerConnection} pc
 * @param {() => Promise<void>} interval resolves after one
 * @returns {Promise<boolean>} true in the second case
 */
export async function isLost(pc, interval) {
  for (let before = await bytesReceived(pc); ;) {
    await interval();
    const now = await bytesReceived(pc);
    if (pc.connectionState === "connected") return false;
    if (!(now > before)) return true;
    before = now;
  }
}

/**
 * @param {RTCPeerConnection} pc
 * @returns {Promise<number>} NaN if the browser does not say
 */
async function bytesReceived(pc) {
  try {
    const pairs = [...(await pc.getStats()).values()].filter(({ type }) => type === "candidate-pair");
    return pairs.reduce((sum, pair) => sum + (pair.bytesReceived ?? 0), 0);
  } catch {
    return NaN;
  }
}
