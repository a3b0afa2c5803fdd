// @ts-check
// The search for users and meetings, a user's page, and the usage report.
import { h } from "../../../web/page/ui/elements.js";
import { box } from "../../../web/page/ui/widgets.js";
import { sessionTable } from "./search.js";
import { coverageNotices, descriptions, emptyState, notice, table, viewLink } from "./widgets.js";

/** @import { Child } from "../../../web/page/ui/elements.js" */
/** @import { Meeting, User } from "../client/types.js" */

/** @type {(title: string, rows: unknown[], content: Child) => Child} */
const section = (title, rows, content) =>
  h("section", {}, h("h2", {}, title), rows.length ? content : h("p", { class: "small" }, "None."));

/** @param {User} user */
const emailOf = ({ email, email_trusted: trusted }) => email && (trusted ? email : `${email} (unverified)`);

/** @param {Meeting[]} meetings */
function meetingSection(meetings) {
  const rows = meetings.map(({ id, room, title = "Untitled", owner, owner_name: name, access }) => ({
    key: id,
    cells: [
      viewLink("sessions", { room }, title), id, owner && viewLink("user", { user: owner }, name ?? owner), access,
    ],
  }));
  return section("Meetings", rows, box("wide", table(["Calls of", "ID", "Owner", "Access"], rows)));
}

/**
 * @param {import("../state/queries.js").Matches} matches
 * @param {import("../state/address.js").Params} params
 */
export function usersView({ users = [], meetings = [], truncated }, { text }) {
  const advice = "Case and accents do not matter. The audit log, if enabled, records each search.";
  if (!text) return { body: emptyState("Find a user or a meeting", advice) };
  const rows = users.map((user) =>
    ({ key: user.id, cells: [viewLink("user", { user: user.id }, user.name ?? user.id), emailOf(user)] }));
  return {
    body: [
      truncated && notice("There are more matches. Add a word."),
      section("Users", rows, box("wide", table(["Name", "Address"], rows))),
      meetingSection(meetings),
    ],
  };
}

/** @param {import("../state/queries.js").UserReport} report */
export const userView = ({ user, meetings = [], sessions = [], coverage, sign_ins: signIns = 0 }) => ({
  title: user.name,
  body: [
    coverageNotices(coverage),
    h("section", {}, descriptions("facts", {
      "Address": emailOf(user),
      "ID": user.id,
      "Colleague": user.colleague ? "Yes" : "No",
      "Can create meetings": user.may_create ? "Yes" : "No",
      "Sign-ins": signIns,
    })),
    meetingSection(meetings),
    section("Calls", sessions, sessionTable(sessions)),
  ],
});

/** @type {(lines: string[], end: string, label: string) => Child} */
const download = (lines, end, label) => h("a", {
  download: "usage.csv", href: `data:text/csv;charset=utf-8,${encodeURIComponent(lines.join(end) + end)}`,
}, label);

const MONTH_COLUMNS = ["Month (UTC)", "#Meetings", "#Participants", "#Participant minutes", "#Poor calls (%)"];
const LABEL_COLUMNS =
  ["Month (UTC)", "Label", "#Meetings", "#Participants", "#Participant minutes", "#Failed joins", "#Poor calls (%)"];

/** @type {(csv: string[]) => string[][]} newest month first */
const usageRows = (csv) => csv.slice(1).map((line) => line.split(",")).sort(([a], [b]) => b.localeCompare(a));

/** @type {(columns: string[], rows: Child[][], csv: string[], french: string[]) => Child} */
const usageTable = (columns, rows, csv, french) => [
  h("div", { class: "wide", tabindex: 0 }, table(columns, rows.map((cells) => ({ cells })))),
  h("p", {}, download(csv, "\n", "Download as CSV")),
  h("p", {}, download(french, "\r\n", "Download for a French spreadsheet")),
];

/** @param {import("../state/queries.js").Usage} usage */
export function usageView({ csv, csv_fr, label_csv = [], label_csv_fr = [] }) {
  const months = usageRows(csv), labels = usageRows(label_csv);
  if (months.length === 0) return { body: emptyState("No meeting has been held yet") };
  const linked = labels.map(([month, label, ...counts]) => [month, viewLink("sessions", { label }, label), ...counts]);
  return {
    body: [
      h("section", {}, usageTable(MONTH_COLUMNS, months, csv, csv_fr)),
      labels.some(([, label]) => label !== "other") && h("section", {},
        h("h2", {}, "By label"),
        h("p", { class: "small" }, "A meeting counts for each label that took part. Small groups count as other."),
        usageTable(LABEL_COLUMNS, linked, label_csv, label_csv_fr)),
    ],
  };
}
