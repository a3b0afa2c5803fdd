// @ts-check
// Turns the measurements of a connection test into findings that a help desk can act on.

/** @import { Measurements } from "../client/connectiontest.js" */

/** A camera's lowest layer and a microphone, in bit/s. */
const MIN_BITRATE = 200_000;
/** A few small tiles and a shared screen, in bit/s. */
const MIN_DOWNLINK = 600_000;
/** From these values, the call's indicator shows a connection as fair. */
const LOSS_LIMIT = 0.02, RTT_LIMIT = 250;

/**
 * @param {Measurements} measurements
 * @returns {{verdict: "good" | "fair" | "failed", findings: string[]}}
 */
export function diagnose({ failure, protocol, rtt = 0, loss = 0, bitrate = 0, downlink = Infinity }) {
  if (failure) return { verdict: "failed", findings: [{ media: "media", blocked: "socket", silent: "socket", noWebRTC: "browser" }[failure] ?? "server"] };
  const faults = {
    relayed: protocol !== "udp", loss: loss >= LOSS_LIMIT, latency: rtt >= RTT_LIMIT, slow: !(bitrate >= MIN_BITRATE),
    downlink: downlink < MIN_DOWNLINK,
  };
  const findings = Object.entries(faults).filter(([, found]) => found).map(([name]) => name);
  return { verdict: findings.length ? "fair" : "good", findings };
}
