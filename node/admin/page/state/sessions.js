// @ts-check
// Grades sessions, and groups those of a meeting by participant.
import { sampleIndexAt, startOf } from "../../../web/page/state/intervals.js";
import { number } from "./text.js";

/** @import { Grade, Rating, Sample, Session } from "../client/types.js" */

/** @typedef {{identity: string, name: string, sessions: Session[], worst: Session}} Attendee */

/** The grades of a session, best first. Each has its own symbol, so that none depends on colour. */
export const GRADES = { UNRATED: "○ Not rated", GOOD: "● Good", FAIR: "▲ Fair", POOR: "■ Poor", FAILED: "✕ Failed" };

/** @type {Record<string, string>} */
const CAUSES = {
  UNKNOWN: "Unknown cause", UPLINK: "Own uplink", DOWNLINK: "Own downlink", SPEAKER_UPLINK: "Speaker's uplink",
  REGION_LINK: "Link between regions", NODE_OVERLOAD: "Overloaded node", UDP_BLOCKED: "No direct UDP",
  JOIN_REFUSED: "Join refused",
};

/**
 * @param {Session} session
 * @returns {Grade}
 */
export function gradeOf(session) {
  const sampled = number(session.totals?.sampled_ms) > 0;
  if (session.join_failure && !sampled) return "FAILED";
  return session.verdict?.quality ?? (sampled ? "GOOD" : "UNRATED");
}

/**
 * Names a cause, and its culprit unless that is the participant.
 * @param {Rating} [rating]
 */
export function causeText({ cause = "", culprit } = {}) {
  const text = CAUSES[cause] ?? String(cause);
  return culprit && ["SPEAKER_UPLINK", "REGION_LINK", "NODE_OVERLOAD"].includes(cause) ? `${text}: ${culprit}` : text;
}

/** @param {Session} session */
const severity = (session) => Object.keys(GRADES).indexOf(gradeOf(session));

/** @type {(a: Session, b: Session) => number} */
const worstFirst = (a, b) => severity(b) - severity(a) || number(b.totals?.poor_ms) - number(a.totals?.poor_ms);

/** The first is the default. */
export const ORDERS = new Map(/** @type {[string, (a: Attendee, b: Attendee) => number][]} */ ([
  ["quality", (a, b) => worstFirst(a.worst, b.worst)],
  ["arrival", () => 0],
  ["name", (a, b) => a.name.localeCompare(b.name, undefined, { numeric: true })],
]));

/**
 * @template Item
 * @param {Item[]} items
 * @param {(item: Item) => string} keyOf
 */
function groupBy(items, keyOf) {
  /** @type {Map<string, Item[]>} */
  const groups = new Map();
  for (const item of items) groups.set(keyOf(item), [...groups.get(keyOf(item)) ?? [], item]);
  return [...groups];
}

/**
 * @param {Session[]} all
 * @returns {Attendee[]} in order of arrival
 */
export const attendeesOf = (all) =>
  groupBy(all.toSorted((a, b) => number(a.start_ms) - number(b.start_ms)), ({ identity }) => identity ?? "")
    .map(([identity, sessions]) => ({
      identity, sessions, name: sessions.findLast((s) => s.user_name)?.user_name ?? identity,
      worst: sessions.toSorted(worstFirst)[0],
    }));

/**
 * Groups the attendees with a poor or failed session by its cause, the commonest first.
 * @param {Attendee[]} attendees
 */
export function affectedByCause(attendees) {
  const affected = attendees.filter(({ worst }) => ["POOR", "FAILED"].includes(gradeOf(worst)));
  return groupBy(affected, ({ worst }) => causeText(worst.verdict)).sort(([, a], [, b]) => b.length - a.length);
}

/**
 * Returns the index of the sample that is the evidence for the verdict, or else of the last one.
 * @param {Session} session
 * @param {Sample[]} samples
 */
export function evidenceIndex({ findings, verdict }, samples) {
  const evidence = findings?.find(({ cause }) => cause === verdict?.cause)?.worst;
  return sampleIndexAt(samples, evidence ? startOf(evidence) : Infinity);
}
