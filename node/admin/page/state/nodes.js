// @ts-check
// The condition of nodes, and of the regions of a large cluster.
import { number } from "./text.js";

/** @import { NodeStatus } from "../client/types.js" */

/** The CPU usage, as a fraction of all cores, above which a node is marked. */
export const BUSY = 0.8;

/** @type {Record<string, string>} */
const TONES = { missing: "down", silent: "down", draining: "poor", unproven: "poor" };

/** @param {NodeStatus} node */
export function condition({ stale, silent, state, raft }) {
  if (stale) return "missing";
  if (silent) return "silent";
  return state === "serving" && raft === "none" ? "unproven" : state;
}

/** @param {NodeStatus} node */
export const toneOf = (node) => TONES[condition(node)] ?? (node.disk_error ? "down" : "good");

/** @param {NodeStatus} node */
export const responds = ({ stale, silent }) => !stale && !silent;

/** @param {NodeStatus} node */
export const regionOf = ({ region }) => region ?? "unknown";

/**
 * Returns the nodes that are down, not serving or busy, in that order.
 * @param {NodeStatus[]} nodes
 */
export function needAttention(nodes) {
  /** @param {NodeStatus} node */
  const rank = (node) => ["good", "poor", "down"].indexOf(toneOf(node));
  return nodes.filter((node) => rank(node) > 0 || number(node.cpu) > BUSY)
    .sort((a, b) => rank(b) - rank(a) || number(b.cpu) - number(a.cpu));
}

/**
 * Sums up each region. Its load is that of the nodes that respond, and is unknown if none does.
 * @param {NodeStatus[]} nodes
 */
export const regionsOf = (nodes) => [...new Set(nodes.map(regionOf))].map((name) => {
  const members = nodes.filter((node) => regionOf(node) === name), live = members.filter(responds);
  /** @param {"participants" | "bits_out"} field */
  const sum = (field) => live.reduce((total, node) => total + number(node[field]), 0);
  const cpu = Math.max(0, ...live.map((node) => number(node.cpu)));
  return {
    name, size: members.length, serving: members.filter((node) => condition(node) === "serving").length,
    tone: ["down", "poor"].find((tone) => members.some((node) => toneOf(node) === tone)) ?? "good",
    load: live.length > 0 ? { participants: sum("participants"), cpu, bitsOut: sum("bits_out") } : null,
  };
});
