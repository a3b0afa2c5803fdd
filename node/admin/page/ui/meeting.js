// @ts-check
// A meeting's timeline: one row for each participant, with all of their sessions.
import { h } from "../../../web/page/ui/elements.js";
import { box } from "../../../web/page/ui/widgets.js";
import { addressOf } from "../state/address.js";
import { ORDERS, affectedByCause, attendeesOf, causeText, gradeOf } from "../state/sessions.js";
import { count, duration, number, percent } from "../state/text.js";
import { qualityBlocks, qualityLegend, scaleOf, timeAxis } from "./timeline.js";
import {
  badge, coverageNotices, dateTime, descriptions, emptyState, notice, toggleButtons, viewLink,
} from "./widgets.js";

/** @import { Session } from "../client/types.js" */
/** @import { Attendee } from "../state/sessions.js" */
/** @import { Scale } from "./timeline.js" */

/** The number of causes that the summary names. */
const CAUSE_LIMIT = 3;

/**
 * @param {import("../state/queries.js").SessionList} list
 * @param {import("../state/address.js").Params} params
 * @param {(order: string) => void} sort
 */
export function meetingView({ sessions, coverage, next }, { room, order: wanted }, sort) {
  if (sessions.length === 0) {
    const absence = emptyState("Meeting not found", "Its sessions may have expired or been erased.");
    return { body: [coverageNotices(coverage), absence] };
  }
  const attendees = attendeesOf(sessions), scale = scaleOf(sessions);
  const orders = [...ORDERS.keys()], order = orders.find((name) => name === wanted) ?? orders[0];
  const columns = ["Participant", "Node", timeAxis(scale, 4), "Quality", "Cause"];
  return {
    title: sessions[0].title ?? `Meeting in ${room}`,
    body: [
      coverageNotices(coverage),
      next && notice(`Only the newest ${sessions.length} sessions are shown.`),
      summary(sessions, attendees, scale),
      h("section", {},
        box("toolbar", qualityLegend(),
          h("div", { role: "group", "aria-label": "Sort by" }, "Sort by", toggleButtons(orders, order, sort))),
        h("table", { class: "timeline" },
          h("thead", {}, h("tr", {}, columns.map((name) => h("th", { scope: "col" }, name)))),
          h("tbody", {}, attendees.toSorted(ORDERS.get(order)).map((attendee) => row(attendee, scale)))),
        h("p", {},
          viewLink("sessions", { room, period: "all" }, "All sessions in this room, including refused joins"))),
    ],
  };
}

/**
 * @param {Session[]} sessions
 * @param {Attendee[]} attendees
 * @param {Scale} scale
 */
function summary(sessions, attendees, { from, to }) {
  const causes = affectedByCause(attendees);
  /** @param {"poor_ms" | "sampled_ms"} field */
  const total = (field) => sessions.reduce((sum, { totals }) => sum + number(totals?.[field]), 0);
  return h("section", {}, descriptions("figures", {
    "Started": dateTime(from),
    "Duration": duration(to - from) + (sessions.some(({ live }) => live) ? ", live" : ""),
    "Participants": attendees.length,
    "Poor or failed": causes.reduce((sum, [, group]) => sum + group.length, 0),
    "Poor time": percent(total("poor_ms") / Math.max(total("sampled_ms"), 1)),
    "Main causes": causes.length > 0 && h("ul", {}, causes.slice(0, CAUSE_LIMIT).map(([text, group]) =>
      h("li", {}, text, h("small", {}, ` ${count(group.length, "participant")}`)))),
  }), sessions[0].title && h("p", { class: "small" }, `Room ${sessions[0].room}`));
}

/**
 * @param {Attendee} attendee
 * @param {Scale} scale
 */
function row({ identity, name, sessions, worst }, scale) {
  const nodes = [...new Set(sessions.flatMap((s) => (s.legs ?? [s]).map(({ node }) => node)))].join(", ");
  const crash = sessions.find(({ ending }) => ending?.crash)?.ending?.text;
  // The name links to the worst session, so a row with one session needs no second tab stop.
  const bars = sessions.map((s) => h("a", {
    href: addressOf({ view: "session", sid: s.sid }), tabindex: sessions.length > 1 ? 0 : -1,
    "aria-label": `${dateTime(s.start_ms)}: ${s.verdict?.text}`,
  }, qualityBlocks(s, scale)));
  return h("tr", { key: identity },
    h("th", { scope: "row", title: identity }, viewLink("session", { sid: worst.sid }, name || worst.sid)),
    h("td", { title: nodes }, nodes),
    h("td", {}, h("svg", { class: "bar" }, bars)),
    h("td", {}, badge(gradeOf(worst))),
    h("td", { title: [crash, worst.verdict?.text].filter(Boolean).join(" ") },
      crash && [h("strong", { class: "crash" }, crash), " "], causeText(worst.verdict)));
}
