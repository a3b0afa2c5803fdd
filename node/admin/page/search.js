// The session search and the list of the worst networks.
import { listSessions, query } from "./api.js";
import { el, table } from "./dom.js";
import { count, duration, milliseconds, number, percent } from "./text.js";
import { badge, coverageNotices, dateTime, emptyState, gradeOf, link, meetingLink, sessionDuration } from "./widgets.js";

const ROW_LIMIT = 100;
const PERIOD_HOURS = { "1h": 1, "24h": 24, "7d": 168 };

const periodStart = (period) => (period === "all" ? 0 : Date.now() - PERIOD_HOURS[period] * 3_600_000);

/**
 * @param {Record<string, string>} params
 * @returns {Promise<import("./history.js").View>}
 */
export async function searchView(params) {
  const { identity, room, network, period, poor, page } = params;
  const request = { identity, room, prefix: network?.trim(), since_ms: periodStart(period), poor_only: Boolean(poor), page_token: page };
  const { sessions, coverage, next } = await listSessions(request, ROW_LIMIT);
  const advice = coverage.disabled
    ? "A node records sessions only while history.enabled is true."
    : "An application's identities and room names must match exactly. Try fewer conditions or a longer period.";
  const results = sessions.length === 0
    ? emptyState("No sessions found", advice)
    : el("section", null,
      el("p", { class: "small", role: "status" }, `${count(sessions.length, "session")}, newest first. Select a participant for charts, or a room for the meeting's timeline.`),
      sessionTable(sessions),
      next && el("p", null, link("sessions", { ...params, page: next }, "Older sessions")));
  return { body: () => [coverageNotices(coverage), results] };
}

/** @type {(sessions: object[]) => object} */
export const sessionTable = (sessions) =>
  el("div", { class: "wide results" }, table(["Participant", "Room", "Started", "#Duration", "Node", "Quality", "Verdict"], sessions.map(sessionRow)));

const sessionRow = (s) => ({
  key: s.sid,
  cells: [
    link("session", { sid: s.sid }, s.user_name ?? s.identity ?? s.sid), meetingLink(s, s.title ?? s.room) ?? s.room, dateTime(s.start_ms), sessionDuration(s), s.node,
    badge(gradeOf(s)), s.verdict?.text,
  ],
});

/**
 * @param {Record<string, string>} params
 * @returns {Promise<import("./history.js").View>}
 */
export async function networksView({ period }) {
  const { networks = [], coverage } = await query("networks", { since_ms: periodStart(period), limit: ROW_LIMIT });
  const columns = ["Network", "Served in", "#Poor time", "#Share of its time", "#Sessions", "#Poor sessions", "#Failed joins", "#Mean RTT"];
  const results = networks.length === 0
    ? emptyState("No sessions in this period")
    : el("section", null,
      el("p", { class: "small", role: "status" }, `${count(networks.length, "network")}, most poor time first. A failed join ranks as one poor minute. `,
        "Time that is blamed on a speaker, a link or a node does not count."),
      el("div", { class: "wide" }, table(columns, networks.map((n) => networkRow(n, period)))));
  return { body: () => [coverageNotices(coverage), results] };
}

function networkRow({ prefix, regions = [], totals = {}, sessions, poor_sessions, failed_joins }, period) {
  const share = number(totals.poor_ms) / number(totals.sampled_ms);
  return {
    key: prefix,
    cells: [
      link("sessions", { network: prefix, period }, prefix), regions.join(", "), duration(totals.poor_ms),
      Number.isFinite(share) ? [percent(share), el("svg", { class: "share", "aria-hidden": "true" }, el("rect", { width: `${share * 100}%`, height: "100%" }))] : "–",
      number(sessions), number(poor_sessions), number(failed_joins), milliseconds(number(totals.rtt_sum_ms) / Math.max(number(totals.rtt_samples), 1)),
    ],
  };
}
