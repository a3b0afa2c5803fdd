// The search for users and meetings, a user's page, and the usage report.
import { query } from "./api.js";
import { el, table } from "./dom.js";
import { sessionTable } from "./search.js";
import { coverageNotices, descriptions, emptyState, link, notice } from "./widgets.js";

/** @typedef {import("./history.js").View} View */

/** @type {(title: string, rows: unknown[], content: object) => object} */
const section = (title, rows, content) => el("section", null, el("h2", null, title), rows.length ? content : el("p", { class: "small" }, "None."));

/** @type {(user: {email?: string, email_trusted?: boolean}) => string | undefined} */
const addressOf = ({ email, email_trusted: trusted }) => email && (trusted ? email : `${email} (unverified)`);

/** @type {(meetings: Record<string, string>[]) => object} */
const meetingSection = (meetings) => section("Meetings", meetings, el("div", { class: "wide" }, table(["Calls of", "ID", "Owner", "Access"], meetings.map((m) => ({
  key: m.id, cells: [link("sessions", { room: m.room }, m.title ?? "Untitled"), m.id, m.owner && link("user", { user: m.owner }, m.owner_name ?? m.owner), m.access],
})))));

/**
 * @param {Record<string, string>} params
 * @returns {Promise<View>}
 */
export async function usersView({ text }) {
  if (!text) return { body: () => emptyState("Find a user or a meeting", "Case and accents do not matter. The audit log, if enabled, records each search.") };
  const { users = [], meetings = [], truncated } = await query("search", { text });
  const rows = users.map((u) => ({ key: u.id, cells: [link("user", { user: u.id }, u.name ?? u.id), addressOf(u)] }));
  return {
    body: () => [truncated && notice("There are more matches. Add a word."), section("Users", users, el("div", { class: "wide" }, table(["Name", "Address"], rows))), meetingSection(meetings)],
  };
}

/**
 * @param {Record<string, string>} params
 * @returns {Promise<View>}
 */
export async function userView(params) {
  const { user, meetings = [], sessions = [], coverage, sign_ins: signIns = 0 } = await query("user", { user: params.user });
  const facts = { Address: addressOf(user), ID: user.id, Colleague: user.colleague ? "Yes" : "No", "Can create meetings": user.may_create ? "Yes" : "No", "Sign-ins": signIns };
  return {
    title: user.name,
    body: () => [coverageNotices(coverage), el("section", null, descriptions("facts", facts)), meetingSection(meetings), section("Calls", sessions, sessionTable(sessions))],
  };
}

/** @type {(lines: string[], end: string, label: string) => HTMLElement} */
const download = (lines, end, label) => el("a", {
  download: "usage.csv", href: `data:text/csv;charset=utf-8,${encodeURIComponent(lines.join(end) + end)}`,
}, label);

/** @returns {Promise<View>} */
export async function usageView() {
  const { csv, csv_fr: french } = await query("usage", {});
  const rows = csv.slice(1).reverse().map((/** @type {string} */ line) => ({ key: line, cells: line.split(",") }));
  const report = el("section", null,
    el("div", { class: "wide", tabindex: 0 }, table(["Month (UTC)", "#Meetings", "#Participants", "#Participant minutes", "#Poor calls (%)"], rows)),
    el("p", null, download(csv, "\n", "Download as CSV")),
    el("p", null, download(french, "\r\n", "Download for a French spreadsheet")));
  return { body: () => (rows.length ? report : emptyState("No meeting of the meeting service has been held yet")) };
}
