// @ts-check
// An attendance list as the rows of a spreadsheet.

/** @typedef {{attendee: string, name?: string, joined_s: number, left_s?: number}} Visit */

/** @type {(seconds: number) => string} Swedish has the format of ISO 8601 */
const localTime = (seconds) => new Date(1000 * seconds).toLocaleString("sv");

/**
 * Returns a row for each participant and day. Time on two devices counts once.
 * @param {Visit[]} visits
 * @param {(kind: string) => string} label translates host, user, guest and phone
 * @returns {string[][]} name, role, first arrival, last departure and minutes; the last two are empty while unknown
 */
export function attendanceRows(visits, label) {
  /** @type {Map<string, {first: Visit, left: number, seconds: number}>} */
  const days = new Map();
  for (const visit of [...visits].sort((a, b) => a.joined_s - b.joined_s)) {
    const key = [localTime(visit.joined_s).slice(0, 10), visit.attendee, visit.name].join();
    const { first = visit, left = 0, seconds = 0 } = days.get(key) ?? {}, end = Math.max(left, visit.left_s ?? NaN);
    days.set(key, { first, left: end, seconds: seconds + end - Math.max(left, visit.joined_s) });
  }
  return [...days.values()].map(({ first, left, seconds }) =>
    [first.name ?? "", label(first.attendee.split("-")[0]), localTime(first.joined_s), ...left ? [localTime(left), String(Math.round(seconds / 60))] : ["", ""]]);
}
