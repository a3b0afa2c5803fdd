// @ts-check
// One session: its verdict, its charts, and how it joined.
import { h, memo } from "../../../web/page/ui/elements.js";
import { box } from "../../../web/page/ui/widgets.js";
import { causeText, evidenceIndex, gradeOf } from "../state/sessions.js";
import { duration, number } from "../state/text.js";
import { charts } from "./charts.js";
import {
  badge, coverageNotices, dateTime, descriptions, emptyState, meetingLink, sessionDuration, table, timeOfDay,
  verdictText, viewLink,
} from "./widgets.js";

/** @import { Child } from "../../../web/page/ui/elements.js" */
/** @import { Leg, Session } from "../client/types.js" */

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
    h("p", { class: "verdict" }, badge(gradeOf(s)), " ", verdictText(s)),
    descriptions("facts", {
      "Usage label": s.label,
      "Started": dateTime(s.start_ms),
      "Duration": sessionDuration(s),
      "Client":
        joined(", ", joined(" ", c.browser, c.browser_version), joined(" ", c.os, c.os_version), c.device, c.network),
      "SDK": joined(" ", c.sdk, c.version),
      "Resumes": number(s.resumes),
      "Join failure": gradeOf(s) === "FAILED" ? undefined : s.join_failure, // the verdict describes a failed session
      "Leave reason": !s.ending?.crash && s.ending?.text,
      "Identity": s.user_name && s.identity,
      "Room": s.title && s.room,
      "Session ID": s.sid,
      "Trace ID": s.trace_id,
    }),
    h("p", { class: "related" }, meetingLink(s, "Meeting timeline"), s.identity &&
      viewLink("sessions", { identity: s.user ?? s.identity, period: "all" }, "All sessions of this participant")));
}

/** @type {(title: string, columns: string[], rows?: Child[][]) => Child} */
const card = (title, columns, rows = []) => rows.length > 0 &&
  h("section", {}, h("h2", {}, title),
    h("div", { class: "wide", tabindex: 0 }, table(columns, rows.map((cells) => ({ cells })))));

const LEG_COLUMNS = ["From", "Node", "Region", "Entry node", "Network", "Transport", "DTLS", "Key exchange", "Why this node"];

/** @param {Leg} leg */
const legCells = ({
  start_ms, node, region, entry_node, prefix, transport, dtls_version, key_exchange, placement_text,
}) => [
  timeOfDay(start_ms), node, region, entry_node,
  prefix && viewLink("sessions", { network: prefix, period: "all" }, prefix),
  transport, dtls_version, key_exchange, placement_text,
].map((cell) => cell ?? "–");

/** @param {Session} session */
const details = ({ findings, join_steps, events }) => box("cards",
  card("Causes", ["Cause", "#Poor", "#Fair"],
    findings?.map((finding) => [causeText(finding), duration(finding.poor_ms), duration(finding.fair_ms)])),
  card("Join steps", ["Step", "#Duration"], join_steps?.map((step) => [step.name, `${number(step.duration_ms)} ms`])),
  card("Events", ["Time", "Event"], events?.map((e) => [timeOfDay(e.time_ms), e.text])));
