// @ts-check
// An attendance list as the rows of a spreadsheet.

/**
 * @typedef {{attendee: string, name?: string, former_names?: string[], joined_s: number, left_s?: number}} Visit
 * @typedef {{first: Visit, name: string, names: Set<string>, left: number, seconds: number}} Day of one participant
 */

/** @type {(seconds: number) => string} Swedish has the format of ISO 8601 */
const localTime = (seconds) => new Date(1000 * seconds).toLocaleString("sv");

/**
 * Several participants can use one browser in turn, so two names only share a day if a visit had both.
 * @param {Visit[]} visits
 * @returns {Day[]}
 */
function daysOf(visits) {
  /** @type {Map<string, Day>} by date, attendee and each name */
  const days = new Map();
  for (const visit of [...visits].sort((a, b) => a.joined_s - b.joined_s)) {
    const { attendee, name = "", joined_s: joined } = visit, names = [...visit.former_names ?? [], name];
    const keys = names.map((each) => [localTime(joined).slice(0, 10), attendee, each].join());
    const day = keys.map((key) => days.get(key)).find(Boolean)
      ?? { first: visit, name, names: new Set(), left: 0, seconds: 0 };
    const end = Math.max(day.left, visit.left_s ?? NaN), seconds = day.seconds + end - Math.max(day.left, joined);
    Object.assign(day, { name, names: new Set([...day.names, ...names]), left: end, seconds });
    for (const key of keys) if (!days.has(key)) days.set(key, day);
  }
  return [...new Set(days.values())];
}

/**
 * Returns a row for each participant and day. Time on two devices counts once.
 * @param {Visit[]} visits
 * @param {(kind: string) => string} label translates host, user, guest and phone
 * @returns {string[][]} name, role, first arrival, last departure, minutes and former names; the departure and the
 *   minutes are empty while unknown
 */
export const attendanceRows = (visits, label) => daysOf(visits).map(({ first, name, names, left, seconds }) => [
  name, label(first.attendee.split("-")[0]), localTime(first.joined_s),
  ...left ? [localTime(left), String(Math.round(seconds / 60))] : ["", ""],
  [...names].filter((other) => other !== name).join(" / "),
]);
