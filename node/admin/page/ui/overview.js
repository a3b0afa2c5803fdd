// @ts-check
// The live view of the cluster, which shows what is wrong first.
import { h } from "../../../web/page/ui/elements.js";
import { isPoorCalls, verdictOf } from "../state/overview.js";
import { count, number } from "../state/text.js";
import { cutoverSection } from "./cutover.js";
import { meshSections } from "./mesh.js";
import { roomListSection, roomSection } from "./rooms.js";
import { trendSection } from "./trends.js";
import { viewLink } from "./widgets.js";

/**
 * @param {import("../state/overview.js").Overview} overview
 * @param {import("./page.js").Options} options
 */
export function overviewView(overview, { meetingURL, features }) {
  const hasHistory = features.includes("history");
  const { status, room, outcome } = overview.state, { tone, text } = verdictOf(overview.state);
  const href = `${meetingURL}/r/${encodeURIComponent(room ?? "standup")}`;
  return [
    h("header", { id: "overview-header" },
      h("h1", { id: "verdict", class: tone }, text),
      h("p", { id: "facts" }, status && factsOf(status)),
      meetingURL && h("a", { id: "meeting", href, target: "_blank" }, "Open the meeting page")),
    h("main", { id: "overview" },
      h("section", { id: "problems", "aria-label": "Problems" },
        status?.problems?.map((problem) => problemLine(problem, hasHistory))),
      h("p", { id: "said", role: "status" }, outcome?.text),
      status?.cutover && cutoverSection(status.cutover),
      trendSection(overview),
      status && meshSections(overview, status),
      roomListSection(overview),
      room !== null && roomSection(overview, room, hasHistory)),
  ];
}

/** @param {import("../client/types.js").Status} status */
function factsOf({ nodes = [], rooms_total: rooms, leader, restart_risk: risk, self, at_ms: time }) {
  const participants = nodes.reduce((sum, node) => sum + number(node.participants), 0);
  return [
    `${count(participants, "participant")} in ${count(rooms, "room")}`,
    leader ? `leader ${leader}` : "no leader",
    risk ? `do not restart another node now: ${risk}` : "nodes can be restarted, one at a time",
    `reported by ${self} at ${new Date(number(time)).toLocaleTimeString([], { hourCycle: "h23" })}`,
  ].join(" · ");
}

/**
 * @param {import("../client/types.js").Problem} problem
 * @param {boolean} hasHistory
 */
function problemLine(problem, hasHistory) {
  const { node, text, urgent, next } = problem;
  const advice = hasHistory && isPoorCalls(problem)
    ? viewLink("sessions", { period: "1h", poor: "1" }, "See who is affected, and why") : next;
  return h("p", { key: `${node} ${text}`, class: [urgent && "urgent"] },
    node && [h("strong", {}, node), " "], text, next && h("span", {}, advice));
}
