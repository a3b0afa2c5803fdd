// A meeting's timeline: one row for each participant, with all of their sessions.
import { listSessions } from "./api.js";
import { el } from "./dom.js";
import { count, duration, number, percent } from "./text.js";
import { qualityBlocks, qualityLegend, scaleOf, timeAxis } from "./timeline.js";
import { address, badge, causeText, coverageNotices, dateTime, descriptions, emptyState, gradeOf, GRADES, link, notice } from "./widgets.js";

/** Limits the time that it takes to load and draw a very large meeting. */
const SESSION_LIMIT = 2000;
/** The number of causes that the summary names. */
const CAUSE_LIMIT = 3;

const severity = (session) => Object.keys(GRADES).indexOf(gradeOf(session));
const worstFirst = (a, b) => severity(b) - severity(a) || number(b.totals?.poor_ms) - number(a.totals?.poor_ms);
const total = (sessions, field) => sessions.reduce((sum, s) => sum + number(s.totals?.[field]), 0);

const ORDERS = new Map([
  ["quality", (a, b) => worstFirst(a.worst, b.worst)],
  ["arrival", () => 0],
  ["name", (a, b) => a.identity.localeCompare(b.identity, undefined, { numeric: true })],
]);

function groupBy(items, key) {
  const groups = new Map();
  for (const item of items) groups.set(key(item), [...groups.get(key(item)) ?? [], item]);
  return [...groups];
}

/** Groups sessions by identity, in order of arrival. */
const participantsOf = (all) => groupBy(all.toSorted((a, b) => number(a.start_ms) - number(b.start_ms)), (s) => s.identity ?? "")
  .map(([identity, sessions]) => ({ identity, sessions, worst: sessions.toSorted(worstFirst)[0] }));

/**
 * @param {Record<string, string>} params
 * @param {() => void} redraw
 * @returns {Promise<import("./history.js").View>}
 */
export async function meetingView({ room, room_sid, order }, redraw) {
  const { sessions = [], coverage, next } = room ? await listSessions({ room, room_sid }, SESSION_LIMIT) : {};
  if (sessions.length === 0) return { body: () => [coverageNotices(coverage), emptyState("Meeting not found", "Its sessions may have expired or been erased.")] };
  const participants = participantsOf(sessions), scale = scaleOf(sessions);
  if (!ORDERS.has(order)) order = "quality";
  const sortButton = (name) => el("button", {
    "aria-pressed": String(name === order), class: name === order ? "act" : null,
    click() {
      order = name;
      history.replaceState(null, "", address("meeting", { room, room_sid, order }));
      redraw();
    },
  }, name);
  return {
    title: `Meeting in ${room}`,
    body: () => [
      coverageNotices(coverage), next && notice(`Only the newest ${sessions.length} sessions are shown.`),
      summary(sessions, participants, scale),
      el("section", null,
        el("div", { class: "toolbar" }, qualityLegend(), el("div", { role: "group", "aria-label": "Sort by" }, "Sort by", [...ORDERS.keys()].map(sortButton))),
        el("table", { class: "timeline" },
          el("thead", null, el("tr", null, ["Participant", "Node", timeAxis(scale, 4), "Quality", "Cause"].map((name) => el("th", { scope: "col" }, name)))),
          el("tbody", null, participants.toSorted(ORDERS.get(order)).map((p) => row(p, scale)))),
        el("p", null, link("sessions", { room, period: "all" }, "All sessions in this room, including refused joins"))),
    ],
  };
}

function summary(sessions, participants, { from, to }) {
  const affected = participants.filter((p) => ["POOR", "FAILED"].includes(gradeOf(p.worst)));
  const causes = groupBy(affected, (p) => causeText(p.worst.verdict)).sort(([, a], [, b]) => b.length - a.length).slice(0, CAUSE_LIMIT);
  return el("section", null, descriptions("figures", {
    "Started": dateTime(from),
    "Duration": duration(to - from) + (sessions.some((s) => s.live) ? ", live" : ""),
    "Participants": participants.length,
    "Poor or failed": affected.length,
    "Poor time": percent(total(sessions, "poor_ms") / Math.max(total(sessions, "sampled_ms"), 1)),
    "Main causes": causes.length > 0 && el("ul", null, causes.map(([text, group]) => el("li", null, text, el("small", null, ` ${count(group.length, "participant")}`)))),
  }));
}

function row({ identity, sessions, worst }, scale) {
  const nodes = [...new Set(sessions.flatMap((s) => s.legs ?? [s]).map((leg) => leg.node))].join(", ");
  // The name links to the worst session, so a row with one session needs no second tab stop.
  const bar = (s) => el("a", {
    href: address("session", { sid: s.sid }), tabindex: sessions.length > 1 ? 0 : -1, "aria-label": `${dateTime(s.start_ms)}: ${s.verdict?.text}`,
  }, qualityBlocks(s, scale));
  return el("tr", { key: identity },
    el("th", { scope: "row", title: identity }, link("session", { sid: worst.sid }, identity || worst.sid)),
    el("td", { title: nodes }, nodes),
    el("td", null, el("svg", { class: "bar" }, sessions.map(bar))),
    el("td", null, badge(gradeOf(worst))),
    el("td", { title: worst.verdict?.text }, causeText(worst.verdict)));
}
