// Checks the events of the Python participants (python/traffic.py).
import { PROGRAMS } from "./schedule.mjs";

const RELIABLE_TYPES = ["message", "text", "file", "rpc"];
export const TYPES = [...RELIABLE_TYPES, "frame", "audio"];
// How long a packet may take to reach a second node. The SDK resends only its last one after a crash.
const IN_FLIGHT_MS = 500;

const identities = Object.keys(PROGRAMS);
const pairs = identities.flatMap((from) => identities.filter((to) => to !== from).map((to) => [from, to]));

/**
 * @typedef {object} Event
 * @property {number} at milliseconds since the epoch
 * @property {string} identity
 * @property {"joined" | "reconnecting" | "reconnected" | "ended" | "departure" | "started" | "sent" | "failed" |
 *   "received" | "heard" | "notice"} kind
 * @property {string} [type] "frame", or one of RELIABLE_TYPES
 * @property {string} [item] the sender's identity, its run and a counter, separated by spaces
 * @property {string} [run] of the receiver; an agent that was replaced can overlap with its successor
 * @property {string} [peer] the sender, or the participant who departed
 */

const key = (...parts) => parts.join("/");
const ofKind = (events, kind) => events.filter((event) => event.kind === kind);

/**
 * Lists what has not reached each participant from each other one since a time.
 * @param {Event[]} events
 * @param {number} since
 * @param {string[]} [types]
 * @returns {string[]}
 */
export function stalled(events, since, types = TYPES) {
  const recent = events.filter(({ at }) => at >= since);
  const started = new Set(ofKind(recent, "started").map(({ type, item }) => key(type, item)));
  const flowing = new Set(recent
    .filter(({ kind, type, item }) => kind === "heard" || (kind === "received" && started.has(key(type, item))))
    .map(({ peer, identity, type = "audio" }) => key(peer, identity, type)));
  return pairs.flatMap(([from, to]) => {
    const sent = types.filter((type) => type !== "audio" || PROGRAMS[from].microphone);
    const missing = sent.filter((type) => !flowing.has(key(from, to, type)));
    return missing.length > 0 ? [`${to} gets no ${missing.join(", ")} from ${from}`] : [];
  });
}

/**
 * Checks the sessions, and the reliable items that were started in a period.
 * @param {Event[]} events in order
 * @param {{since: number, until: number, crashes: number[]}} period with the times at which a node was killed
 * @param {import("./schedule.mjs").Schedule["severity"]} severity
 * @returns {string[]} the violations
 */
export function violations(events, period, severity) {
  const during = events.filter(({ at }) => at >= period.since);
  const ended =
    severity === "overlapping" ? [] : ofKind(during, "departure").map((e) => `${e.identity} saw ${e.peer} leave`);
  return [...new Set(ended), ...disordered(events, severity), ...lost(during, period, severity)];
}

function disordered(events, severity) {
  const [last, seen] = [new Map(), new Set()];
  // A node that is cut off from the client's next one keeps sending after the sync_state, and the SDK drops no
  // duplicates.
  const mayRepeat = (identity, at) => severity === "overlapping" &&
    ofKind(events, "reconnecting").some((event) => event.identity === identity && event.at < at);
  return ofKind(events, "received").filter(({ type }) => type === "message").flatMap((event) => {
    const { identity, item, at } = event;
    const receiver = key(identity, event.run);
    if (seen.has(key(receiver, item)) && mayRepeat(identity, at)) return [];
    seen.add(key(receiver, item));
    const [from, run, n] = item.split(" ");
    const before = last.get(key(receiver, from, run)) ?? -1;
    last.set(key(receiver, from, run), Math.max(before, Number(n)));
    return Number(n) > before ? [] : [`${identity} received message ${n} of ${from} after ${before}`];
  });
}

function lost(events, { until, crashes }, severity) {
  const received = new Set(ofKind(events, "received").map(({ identity, type, item }) => key(identity, type, item)));
  const finished = new Map([...ofKind(events, "sent"), ...ofKind(events, "failed")].map(({ type, item, at }) =>
    [key(type, item), at]));
  const outages = [...ofKind(events, "reconnecting"), ...ofKind(events, "ended")];
  const excused = {
    orderly: () => false,
    // Both participants send a part of an RPC.
    crash: ({ identity, type, item, at }, to) => outages.some((outage) =>
      (outage.identity === identity || (type === "rpc" && outage.identity === to)) &&
      at <= outage.at &&
      crashes.findLast((crash) => crash <= outage.at) - IN_FLIGHT_MS <= (finished.get(key(type, item)) ?? Infinity)),
    // The SDK rejoins if a second fault interrupts its resume. Streams and RPCs time out.
    overlapping: ({ identity, type }, to) => type !== "message" ||
      outages.some((outage) => [identity, to].includes(outage.identity)),
  }[severity];
  const started = ofKind(events, "started").filter(({ at }) => at <= until);
  return pairs.flatMap(([from, to]) => RELIABLE_TYPES.flatMap((type) => {
    const missing = started.filter((e) => e.identity === from && e.type === type &&
      !received.has(key(to, type, e.item)) && !excused(e, to));
    const numbers = missing.map(({ item }) => item.split(" ")[2]).join(", ");
    return missing.length > 0 ? [`${to} missed ${type} ${numbers} of ${from}`] : [];
  }));
}
