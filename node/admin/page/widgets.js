// Elements and wording that the views of the session history share.
import { el } from "./dom.js";
import { duration, number } from "./text.js";

/**
 * Returns the address of a view, without its empty parameters.
 * @param {string} view
 * @param {Record<string, string | undefined>} params
 * @returns {string}
 */
export const address = (view, params) => `#${new URLSearchParams(Object.entries({ view, ...params }).filter(([, value]) => value))}`;

/** @type {(view: string, params: Record<string, string | undefined>, ...children: unknown[]) => object} */
export const link = (view, params, ...children) => el("a", { href: address(view, params) }, children);

/**
 * Links to the timeline of a session's meeting. A refused join belongs to no meeting.
 * @type {(session: object, text: string) => object | undefined}
 */
export const meetingLink = ({ room, room_sid }, text) => room_sid && link("meeting", { room, room_sid }, text);

/** @type {(ms: number | string) => string} */
export const timeOfDay = (ms) => new Date(number(ms)).toLocaleTimeString("en-GB");

/** @type {(ms: number | string) => string} */
export const dateTime = (ms) => `${new Date(number(ms)).toLocaleDateString("en-GB", { day: "numeric", month: "short" })}, ${timeOfDay(ms)}`;

/** @type {(session: object) => string} */
export const sessionDuration = (s) => duration(Math.max(number(s.end_ms) - number(s.start_ms), 0)) + (s.live ? ", live" : "");

/** The grades of a session, best first. Each has its own symbol, so that none depends on colour. */
export const GRADES = { UNRATED: "○ Not rated", GOOD: "● Good", FAIR: "▲ Fair", POOR: "■ Poor", FAILED: "✕ Failed" };

/**
 * @param {object} session
 * @returns {keyof GRADES}
 */
export function gradeOf(session) {
  const sampled = number(session.totals?.sampled_ms) > 0;
  if (session.join_failure && !sampled) return "FAILED";
  return session.verdict?.quality ?? (sampled ? "GOOD" : "UNRATED");
}

/** @type {(grade?: keyof GRADES) => object} */
export const badge = (grade = "GOOD") => el("span", { class: "badge", "data-grade": grade }, GRADES[grade]);

const CAUSES = {
  UNKNOWN: "Unknown cause", UPLINK: "Own uplink", DOWNLINK: "Own downlink", SPEAKER_UPLINK: "Speaker's uplink", REGION_LINK: "Link between regions",
  NODE_OVERLOAD: "Overloaded node", UDP_BLOCKED: "UDP blocked", JOIN_REFUSED: "Join refused",
};

/**
 * Names a cause, and its culprit unless that is the participant.
 * @param {{cause?: string, culprit?: string}} [finding] a Verdict, Finding, Span or Sample
 * @returns {string}
 */
export function causeText({ cause = "", culprit } = {}) {
  const text = CAUSES[cause] ?? String(cause);
  return culprit && ["SPEAKER_UPLINK", "REGION_LINK", "NODE_OVERLOAD"].includes(cause) ? `${text}: ${culprit}` : text;
}

/** @type {(title: string, advice?: string) => object} */
export const emptyState = (title, advice) => el("section", { class: "empty", role: "status" }, el("h2", null, title), advice && el("p", null, advice));

const GAPS = {
  unreachable: (names) => `The history of ${names} cannot be read. Check the overview.`,
  unsupported: (names) => `The release on ${names} keeps no session history.`,
  disabled: (names) => `Session history is turned off on ${names} (history.enabled).`,
  withheld_regions: (names) => `Some sessions may not leave ${names}. Open the console of a node there.`,
};

/** @type {(text: string) => object} */
export const notice = (text) => el("p", { class: "notice", role: "status" }, el("strong", null, "Incomplete. "), text);

/**
 * Names the nodes and regions whose sessions are missing from a result.
 * @type {(coverage?: Record<string, string[]>) => object[]}
 */
export const coverageNotices = (coverage = {}) =>
  Object.entries(GAPS).filter(([gap]) => coverage[gap]?.length > 0).map(([gap, text]) => notice(text(coverage[gap].join(", "))));

/**
 * Draws a description list, without the entries that have no value.
 * @type {(className: string, entries: Record<string, unknown>) => object}
 */
export const descriptions = (className, entries) => el("dl", { class: className },
  Object.entries(entries).filter(([, value]) => value || value === 0).map(([name, value]) => el("div", null, el("dt", null, name), el("dd", null, value))));
