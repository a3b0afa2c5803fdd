// @ts-check
// The elements and wording that the console's views share, beside those of node/web/page/ui.
import { h } from "../../../web/page/ui/elements.js";
import { button } from "../../../web/page/ui/widgets.js";
import { addressOf } from "../state/address.js";
import { GRADES } from "../state/sessions.js";
import { duration, number } from "../state/text.js";

/** @import { Child } from "../../../web/page/ui/elements.js" */
/** @import { Coverage, Grade, Int64, Session } from "../client/types.js" */

/**
 * With bidirectional controls, a name could reorder the text around it.
 * @param {string} text
 */
export const spellBidiControls = (text) =>
  text.replace(/\p{Bidi_Control}/gu, (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, "0")}`);

/**
 * @param {string[]} columns those that start with # hold numbers
 * @param {{cells: Child[], key?: string, class?: string | unknown[]}[]} rows
 */
export function table(columns, rows) {
  const classes = columns.map((name) => (name.startsWith("#") ? "number" : undefined));
  const headers = columns.map((name, i) => h("th", { scope: "col", class: classes[i] }, name.replace("#", "")));
  return h("table", {},
    h("thead", {}, h("tr", {}, headers)),
    h("tbody", {}, rows.map(({ cells, ...props }) =>
      h("tr", props, cells.map((cell, i) => h("td", { class: classes[i] }, cell))))));
}

/**
 * A detail after a name, such as its ID.
 * @param {string} text
 */
export const aside = (text) => h("small", {}, ` ${text}`);

/**
 * A name that selects its row.
 * @param {string} name
 * @param {boolean} selected
 * @param {() => void} toggle
 */
export const rowToggle = (name, selected, toggle) => button(name, { class: "plain", "aria-pressed": selected }, toggle);

/**
 * Buttons of which one is pressed.
 * @param {string[]} names
 * @param {string} selected
 * @param {(name: string) => void} select
 */
export const toggleButtons = (names, selected, select) => names.map((name) =>
  button(name, { class: name === selected ? "act" : "", "aria-pressed": name === selected }, () => select(name)));

/**
 * @param {string} tone "good", "poor" or "down"
 * @param {string} text
 * @param {string} [title]
 */
export const tag = (tone, text, title) => h("span", { class: ["tag", tone], title }, text);

/**
 * A link to a view of the session history.
 * @param {string} view
 * @param {import("../state/address.js").Params} params
 * @param {string} text
 */
export const viewLink = (view, params, text) => h("a", { href: addressOf({ view, ...params }) }, text);

/**
 * Links to the timeline of a session's meeting. A refused join belongs to no meeting.
 * @param {{room?: string, room_sid?: string}} session
 * @param {string} text
 */
export const meetingLink = ({ room, room_sid }, text) => room_sid && viewLink("meeting", { room, room_sid }, text);

/** @param {Int64} ms */
export const timeOfDay = (ms) => new Date(number(ms)).toLocaleTimeString("en-GB");

/** @param {Int64} ms */
export const dateTime = (ms) =>
  `${new Date(number(ms)).toLocaleDateString("en-GB", { day: "numeric", month: "short" })}, ${timeOfDay(ms)}`;

/** @param {Session} session */
export const sessionDuration = ({ start_ms, end_ms, live }) =>
  duration(Math.max(number(end_ms) - number(start_ms), 0)) + (live ? ", live" : "");

/** @param {Grade} grade */
export const badge = (grade = "GOOD") => h("span", { class: "badge", "data-grade": grade }, GRADES[grade]);

/**
 * A session's verdict. A crash comes first, because the measurements before it can be good.
 * @param {Session} session
 */
export const verdictText = ({ ending, verdict }) =>
  [ending?.crash && [h("strong", { class: "crash" }, ending.text), " "], verdict?.text];

/**
 * @param {string} title
 * @param {string} [advice]
 */
export const emptyState = (title, advice) =>
  h("section", { class: "empty", role: "status" }, h("h2", {}, title), advice && h("p", {}, advice));

/** @type {Record<string, (names: string) => string>} */
const GAPS = {
  unreachable: (names) => `The history of ${names} cannot be read. Check the overview.`,
  disabled: (names) => `Session history is turned off on ${names} (history.enabled).`,
  withheld_regions: (names) => `Some sessions may not leave ${names}. Open the console of a node there.`,
};

/** @param {string} text */
export const notice = (text) => h("p", { class: "notice", role: "status" }, h("strong", {}, "Incomplete. "), text);

/**
 * Names the nodes and regions whose sessions are missing from a result.
 * @param {Coverage} coverage
 */
export const coverageNotices = (coverage = {}) =>
  Object.entries(GAPS).map(([gap, text]) => coverage[gap]?.length > 0 && notice(text(coverage[gap].join(", "))));

/**
 * A description list, without the entries that have no value.
 * @param {string} className
 * @param {Record<string, Child>} entries
 */
export const descriptions = (className, entries) => h("dl", { class: className },
  Object.entries(entries).map(([name, value]) =>
    (value || value === 0) && h("div", {}, h("dt", {}, name), h("dd", {}, value))));
