// One session: its verdict, its charts, and how it joined.
import { query } from "./api.js";
import { charts } from "./charts.js";
import { el, table } from "./dom.js";
import { duration, number } from "./text.js";
import { badge, causeText, coverageNotices, dateTime, descriptions, emptyState, gradeOf, link, meetingLink, sessionDuration, timeOfDay } from "./widgets.js";

/** The values of signal.Placement. */
const PLACEMENTS = {
  hint: "The client asked for this region",
  cidr: "region_cidrs lists the client's network",
  measured: "Lowest measured RTT from the client's network",
  exploring: "To measure whether this region is nearer",
  entry: "The client connected to a node in this region",
  previous: "The client left a draining or overloaded node in this region",
  fallback: "The client could not reach another node's media ports",
  residency: "The room is not allowed in the preferred region",
  unavailable: "The preferred region was full, draining or down",
};

const joined = (separator, ...parts) => parts.filter(Boolean).join(separator);

/**
 * @param {Record<string, string>} params
 * @param {() => void} redraw
 * @returns {Promise<import("./history.js").View>}
 */
export async function sessionView({ sid }, redraw) {
  const { session, samples = [], coverage } = await query("session", { sid });
  if (!session) return { body: () => [coverageNotices(coverage), emptyState("Session not found", "It may have expired or been erased.")] };
  const measurements = samples.length > 0
    ? charts(session, samples, redraw)
    : () => emptyState("No measurements", session.join_failure ? "Media never connected." : "A session is measured every few seconds, once its media has connected.");
  return {
    title: joined(" in ", session.user_name ?? session.identity, session.title ?? session.room) || sid,
    body: () => [coverageNotices(coverage), summary(session), measurements(), details(session)],
  };
}

function summary(s) {
  const c = s.client ?? {};
  return el("section", null,
    el("p", { class: "verdict" }, badge(gradeOf(s)), " ", s.verdict?.text),
    descriptions("facts", {
      "Started": dateTime(s.start_ms),
      "Duration": sessionDuration(s),
      "Client": joined(", ", joined(" ", c.browser, c.browser_version), joined(" ", c.os, c.os_version), c.device, c.network),
      "SDK": joined(" ", c.sdk, c.version),
      "Resumes": number(s.resumes),
      "Join failure": s.join_failure,
      "Leave reason": s.leave_reason,
      "Session ID": s.sid,
      "Trace ID": s.trace_id,
    }),
    el("p", { class: "related" }, meetingLink(s, "Meeting timeline"), s.identity && link("sessions", { identity: s.user ?? s.identity, period: "all" }, "All sessions of this participant")));
}

const card = (title, columns, rows) =>
  rows.length > 0 && el("section", null, el("h2", null, title), el("div", { class: "wide" }, table(columns, rows.map((cells) => ({ cells })))));

const details = ({ legs = [], findings = [], join_steps = [], events = [] }) => [
  card("Nodes", ["From", "Node", "Region", "Entry node", "Network", "Transport", "Why this node"], legs.map((l) => [
    timeOfDay(l.start_ms), l.node, l.region, l.entry_node, l.prefix && link("sessions", { network: l.prefix, period: "all" }, l.prefix), l.transport,
    PLACEMENTS[l.placement] ?? l.placement,
  ].map((cell) => cell ?? "–"))),
  el("div", { class: "cards" },
    card("Causes", ["Cause", "#Poor", "#Fair"], findings.map((f) => [causeText(f), duration(f.poor_ms), duration(f.fair_ms)])),
    card("Join steps", ["Step", "#Duration"], join_steps.map((step) => [step.name, `${number(step.duration_ms)} ms`])),
    card("Events", ["Time", "Event"], events.map((e) => [timeOfDay(e.time_ms), joined(": ", e.name, e.detail)]))),
];
