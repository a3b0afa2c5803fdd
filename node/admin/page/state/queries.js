// @ts-check
// The query behind each view of the session history.
import { listSessions, query } from "../client/api.js";
import { addNames } from "./names.js";

/** @import { Coverage, Meeting, Network, Sample, Session, User } from "../client/types.js" */

/**
 * @typedef {{sessions: Session[], coverage?: Coverage, next?: string}} SessionList
 * @typedef {{networks?: Network[], coverage?: Coverage}} NetworkList
 * @typedef {{session?: Session, samples?: Sample[], coverage?: Coverage}} SessionReport
 * @typedef {{users?: User[], meetings?: Meeting[], truncated?: boolean}} Matches
 * @typedef {{user: User, meetings?: Meeting[], sign_ins?: number} & Partial<SessionList>} UserReport
 * @typedef {{csv: string[], csv_fr: string[], label_csv?: string[], label_csv_fr?: string[]}} Usage
 *
 * @typedef {{view: "sessions" | "meeting"} & SessionList | {view: "networks"} & NetworkList |
 *   {view: "session"} & SessionReport | {view: "users"} & Matches | {view: "user"} & UserReport |
 *   {view: "usage"} & Usage} Result
 *
 * @typedef {object} Route
 * @property {string} title
 * @property {string[]} fields of its search form
 * @property {string} [period] its default
 * @property {string} [tab] if that has another name than the view
 * @property {(params: import("./address.js").Params, since: number) => Promise<object>} load since is in Unix ms
 */

const ROW_LIMIT = 100;
/** Limits the time that it takes to load and draw a very large meeting. */
const MEETING_SESSION_LIMIT = 2000;

export const PERIODS = [
  { value: "1h", label: "Last hour", hours: 1 },
  { value: "24h", label: "Last 24 hours", hours: 24 },
  { value: "7d", label: "Last 7 days", hours: 168 },
  { value: "all", label: "All history", hours: Infinity },
];

/**
 * @template {Partial<SessionList> & SessionReport} Found
 * @param {Found} found
 */
async function withNames(found) {
  await addNames(found.session ? [found.session] : found.sessions ?? [], found.samples);
  return found;
}

/** @type {Map<string | undefined, Route>} by the parameter "view" */
export const ROUTES = new Map(Object.entries(/** @satisfies {Record<Result["view"], Route>} */ ({
  sessions: {
    title: "Sessions", fields: ["identity", "room", "network", "label", "period", "poor"], period: "7d",
    load: ({ identity, room, network, label, poor, page }, since) => listSessions({
      identity, room, label, prefix: network?.trim(), since_ms: since, poor_only: Boolean(poor), page_token: page,
    }, ROW_LIMIT).then(withNames),
  },
  networks: {
    title: "Worst networks", fields: ["period"], period: "24h",
    load: (_, since) => query("networks", { since_ms: since, limit: ROW_LIMIT }),
  },
  meeting: {
    title: "Meeting", fields: [], tab: "sessions",
    load: async ({ room, room_sid }) =>
      (room ? listSessions({ room, room_sid }, MEETING_SESSION_LIMIT).then(withNames) : { sessions: [] }),
  },
  session: {
    title: "Session", fields: [], tab: "sessions", load: ({ sid }) => query("session", { sid }).then(withNames),
  },
  users: {
    title: "Users and meetings", fields: ["text"],
    load: async ({ text }) => (text ? query("search", { text }) : {}),
  },
  user: { title: "User", fields: [], tab: "users", load: ({ user }) => query("user", { user }) },
  usage: { title: "Usage by month", fields: [], load: () => query("usage", {}) },
})));
