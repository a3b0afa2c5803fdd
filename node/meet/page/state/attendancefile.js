// @ts-check
// An attendance list as rows, for a table or a spreadsheet.

/**
 * @typedef {{attendee: string, name?: string, former_names?: string[], joined_s: number, left_s?: number}} Visit
 *
 * @typedef {object} Day of one participant
 * @property {string} date in ISO 8601 and the browser's time zone
 * @property {Visit} first
 * @property {string} name the latest
 * @property {Set<string>} names
 * @property {number} left in Unix seconds; NaN while it is unknown, like seconds
 * @property {number} seconds
 */

/** @type {(seconds: number) => string} Swedish has the format of ISO 8601 */
const localTime = (seconds) => new Date(1000 * seconds).toLocaleString("sv");

/**
 * Several participants can use one browser in turn, so two names only share a day if a visit had both.
 * @param {Visit[]} visits
 * @returns {Day[]}
 */
export function daysOf(visits) {
  /** @type {Map<string, Day>} by date, pseudonym and each name */
  const days = new Map();
  for (const visit of [...visits].sort((a, b) => a.joined_s - b.joined_s)) {
    const { attendee, name = "", joined_s: joined } = visit, names = [...visit.former_names ?? [], name];
    // A user keeps their pseudonym when they become a host.
    const date = localTime(joined).slice(0, 10), keys = names.map((each) => [date, attendee.split("-")[1], each].join());
    const day = keys.map((key) => days.get(key)).find(Boolean)
      ?? { date, first: visit, name, names: new Set(), left: 0, seconds: 0 };
    const end = Math.max(day.left, visit.left_s ?? NaN), seconds = day.seconds + end - Math.max(day.left, joined);
    Object.assign(day, { name, names: new Set([...day.names, ...names]), left: end, seconds });
    for (const key of keys) if (!days.has(key)) days.set(key, day);
  }
  return [...new Set(days.values())];
}

/** @type {(day: Day) => string} host, user, guest or phone */
export const kindOf = ({ first }) => first.attendee.split("-")[0];

/** @param {Day} day */
export const formerNamesOf = ({ name, names }) => [...names].filter((other) => other !== name).join(" / ");

/**
 * Returns a row for each participant and day. Time on two devices counts once.
 * @param {Visit[]} visits
 * @param {(kind: string) => string} label translates host, user, guest and phone
 * @returns {string[][]} name, role, first arrival, last departure, minutes and former names; the departure and the
 *   minutes are empty while unknown
 */
export const attendanceRows = (visits, label) => daysOf(visits).map((day) => [
  day.name, label(kindOf(day)), localTime(day.first.joined_s),
  ...day.left ? [localTime(day.left), String(Math.round(day.seconds / 60))] : ["", ""],
  formerNamesOf(day),
]);
