// @ts-check
// The session search and the list of the worst networks.
import { h } from "../../../web/page/ui/elements.js";
import { box } from "../../../web/page/ui/widgets.js";
import { gradeOf } from "../state/sessions.js";
import { count, duration, milliseconds, number, percent } from "../state/text.js";
import {
  badge, coverageNotices, dateTime, emptyState, meetingLink, sessionDuration, table, verdictText, viewLink,
} from "./widgets.js";

/** @import { Network, Session } from "../client/types.js" */
/** @import { Params } from "../state/address.js" */

/**
 * @param {import("../state/queries.js").SessionList} list
 * @param {Params} params
 */
export function searchView({ sessions, coverage, next }, params) {
  const advice = coverage?.disabled ? "A node records sessions only while history.enabled is true."
    : "An application's identities and room names must match exactly. Try fewer conditions or a longer period.";
  const results = sessions.length === 0 ? emptyState("No sessions found", advice) : h("section", {},
    h("p", { class: "small", role: "status" }, `${count(sessions.length, "session")}, newest first. ` +
      "Select a participant for charts, or a room for the meeting's timeline."),
    sessionTable(sessions),
    next && h("p", {}, viewLink("sessions", { ...params, page: next }, "Older sessions")));
  return { body: [coverageNotices(coverage), results] };
}

/** @param {Session[]} sessions */
export const sessionTable = (sessions) => box("wide results",
  table(["Participant", "Room", "Started", "#Duration", "Node", "Quality", "Verdict"], sessions.map(sessionRow)));

/** @param {Session} s */
const sessionRow = (s) => ({
  key: s.sid,
  cells: [
    h("span", { title: s.identity }, viewLink("session", { sid: s.sid }, s.user_name ?? s.identity ?? s.sid)),
    h("span", { title: s.room }, meetingLink(s, s.title ?? s.room ?? "") ?? s.title ?? s.room),
    dateTime(s.start_ms), sessionDuration(s), s.node, badge(gradeOf(s)), verdictText(s),
  ],
});

const NETWORK_COLUMNS = [
  "Network", "Served in", "#Poor time", "#Share of its time", "#Sessions", "#Poor sessions", "#Failed joins",
  "#Mean RTT",
];

/**
 * @param {import("../state/queries.js").NetworkList} list
 * @param {Params} params
 */
export function networksView({ networks = [], coverage }, { period }) {
  const results = networks.length === 0 ? emptyState("No sessions in this period") : h("section", {},
    h("p", { class: "small", role: "status" },
      `${count(networks.length, "network")}, most poor time first. A failed join ranks as one poor minute. ` +
      "Time that is blamed on a speaker, a link or a node does not count."),
    box("wide", table(NETWORK_COLUMNS, networks.map((network) => networkRow(network, period)))));
  return { body: [coverageNotices(coverage), results] };
}

/**
 * @param {Network} network
 * @param {string} [period]
 */
function networkRow({ prefix, regions = [], totals = {}, sessions, poor_sessions, failed_joins }, period) {
  const share = number(totals.poor_ms) / number(totals.sampled_ms);
  const bar = h("svg", { class: "share", "aria-hidden": true },
    h("rect", { width: `${share * 100}%`, height: "100%" }));
  return {
    key: prefix,
    cells: [
      viewLink("sessions", { network: prefix, period }, prefix), regions.join(", "), duration(totals.poor_ms),
      Number.isFinite(share) ? [percent(share), bar] : "–", number(sessions), number(poor_sessions),
      number(failed_joins), milliseconds(number(totals.rtt_sum_ms) / Math.max(number(totals.rtt_samples), 1)),
    ],
  };
}
