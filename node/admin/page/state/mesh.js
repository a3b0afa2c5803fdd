// The mesh as nodes with places on a ring, and links with what both ends measure.
import { number } from "./text.js";

/** Compares names so that node-2 is before node-10. */
export const compare = new Intl.Collator("en", { numeric: true }).compare;

/** Nodes in the order of the ring: those of a region stand together. */
export const ordered = (nodes) => nodes.filter((n) => n.state !== "left").sort((a, b) => compare(a.region ?? "", b.region ?? "") || compare(a.name, b.name));

const pairOf = (a, b) => JSON.stringify([a, b].sort(compare));

/**
 * One link for each pair of nodes. Round trip and loss are the worse of both ends. Rates need the status before this
 * one; without it they are null.
 */
export function links(status, before) {
  const all = (s) => [...(s?.links ?? []), ...(s?.other_links ?? [])];
  const sent = new Map(all(before).map((l) => [`${l.node} ${l.peer}`, number(l.bytes_out)]));
  const seconds = (number(status.at_ms) - number(before?.at_ms)) / 1000;
  const out = new Map();
  for (const l of all(status)) {
    const key = pairOf(l.node, l.peer), [a, b] = JSON.parse(key);
    const link = out.get(key) ?? { key, a, b, up: true, rtt: 0, loss: 0, queue: 0, short: false, rate: { [a]: null, [b]: null } };
    const had = sent.get(`${l.node} ${l.peer}`);
    link.up &&= Boolean(l.up);
    link.rtt = Math.max(link.rtt, number(l.rtt_ms));
    link.loss = Math.max(link.loss, number(l.loss));
    link.queue = Math.max(link.queue, number(l.queue_ms));
    link.short ||= number(l.estimate_bps) > 0 && number(l.demand_bps) > number(l.estimate_bps);
    if (had !== undefined && seconds > 0) link.rate[l.node] = Math.max(0, ((number(l.bytes_out) - had) * 8) / seconds); // a new session counts from 0
    out.set(key, link);
  }
  return [...out.values()].sort((x, y) => compare(x.a, y.a) || compare(x.b, y.b));
}

/** The bit rate in both directions, or null if neither end has told it. */
export const total = (link) => Object.values(link.rate).reduce((sum, r) => (r === null ? sum : (sum ?? 0) + r), null);

/** Share of lost datagrams from which a link is marked, as in the list of problems. */
const lossy = 0.05;
export const health = (link) => (!link.up ? "down" : link.short || link.loss > lossy ? "poor" : "good");

/** Places on a ring around 0, with its half axes: one node is in the middle, two are side by side. */
export function places(nodes, wide, high) {
  const at = new Map();
  const first = nodes.length === 2 ? Math.PI : -Math.PI / 2;
  nodes.forEach((n, i) => {
    const angle = first + (2 * Math.PI * i) / nodes.length;
    const far = nodes.length === 1 ? 0 : 1;
    at.set(n.name, { x: far * wide * Math.cos(angle), y: far * high * Math.sin(angle), angle });
  });
  return at;
}
