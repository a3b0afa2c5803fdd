// @ts-check
// One session: its verdict, its charts, and how it joined.
import { h, memo } from "../../../web/page/ui/elements.js";
import { box } from "../../../web/page/ui/widgets.js";
import { causeText, evidenceIndex, gradeOf } from "../state/sessions.js";
import { duration, number } from "../state/text.js";
import { charts } from "./charts.js";
import {
  badge, coverageNotices, dateTime, descriptions, emptyState, meetingLink, sessionDuration, table, timeOfDay, viewLink,
} from "./widgets.js";

/** @import { Child } from "../../../web/page/ui/elements.js" */
/** @import { Leg, Session } from "../client/types.js" */

/** @type {Record<string, string>} the values of signal.Placement */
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

/** @type {(separator: string, ...parts: (string | undefined)[]) => string} */
const joined = (separator, ...parts) => parts.filter(Boolean).join(separator);

/**
 * @param {import("../state/queries.js").SessionReport} report
 * @param {number | undefined} cursor
 * @param {(cursor: number) => void} moveCursor
 */
export function sessionView({ session, samples = [], coverage }, cursor, moveCursor) {
  if (!session) {
    const advice = "It may have expired or been erased.";
    return { body: [coverageNotices(coverage), emptyState("Session not found", advice)] };
  }
  const absence = session.join_failure ? "Media never connected."
    : "A session is measured every few seconds, once its media has connected.";
  return {
    title: joined(" in ", session.user_name ?? session.identity, session.title ?? session.room) || session.sid,
    body: [
      coverageNotices(coverage),
      summary(session),
      samples.length > 0 ? charts(session, samples, cursor ?? evidenceIndex(session, samples), moveCursor)
        : emptyState("No measurements", absence),
      card("Nodes", LEG_COLUMNS, session.legs?.map(legCells)),
      memo("cards", [session], () => details(session)),
    ],
  };
}

/** @param {Session} s */
function summary(s) {
  const c = s.client ?? {};
  return h("section", {},
    h("p", { class: "verdict" }, badge(gradeOf(s)), " ", s.verdict?.text),
    descriptions("facts", {
      "Started": dateTime(s.start_ms),
      "Duration": sessionDuration(s),
      "Client":
        joined(", ", joined(" ", c.browser, c.browser_version), joined(" ", c.os, c.os_version), c.device, c.network),
      "SDK": joined(" ", c.sdk, c.version),
      "Resumes": number(s.resumes),
      "Join failure": gradeOf(s) === "FAILED" ? undefined : s.join_failure, // the verdict describes a failed session
      "Leave reason": s.leave_reason,
      "Session ID": s.sid,
      "Trace ID": s.trace_id,
    }),
    h("p", { class: "related" }, meetingLink(s, "Meeting timeline"), s.identity &&
      viewLink("sessions", { identity: s.user ?? s.identity, period: "all" }, "All sessions of this participant")));
}

/** @type {(title: string, columns: string[], rows?: Child[][]) => Child} */
const card = (title, columns, rows = []) => rows.length > 0 &&
  h("section", {}, h("h2", {}, title), box("wide", table(columns, rows.map((cells) => ({ cells })))));

const LEG_COLUMNS = ["From", "Node", "Region", "Entry node", "Network", "Transport", "DTLS", "Key exchange", "Why this node"];

/** @param {Leg} leg */
const legCells = ({ start_ms, node, region, entry_node, prefix, transport, dtls_version, key_exchange, placement }) => [
  timeOfDay(start_ms), node, region, entry_node,
  prefix && viewLink("sessions", { network: prefix, period: "all" }, prefix),
  transport, dtls_version, key_exchange, placement && (PLACEMENTS[placement] ?? placement),
].map((cell) => cell ?? "–");

/** @param {Session} session */
const details = ({ findings, join_steps, events }) => box("cards",
  card("Causes", ["Cause", "#Poor", "#Fair"],
    findings?.map((finding) => [causeText(finding), duration(finding.poor_ms), duration(finding.fair_ms)])),
  card("Join steps", ["Step", "#Duration"], join_steps?.map((step) => [step.name, `${number(step.duration_ms)} ms`])),
  card("Events", ["Time", "Event"], events?.map((e) => [timeOfDay(e.time_ms), joined(": ", e.name, e.detail)])));
