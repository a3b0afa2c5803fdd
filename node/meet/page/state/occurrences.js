// @ts-check
// The moved and cancelled occurrences of a series, as fields of the settings' draft. A field's name is its date.

/** @import { Fields } from "../../../web/page/state/drafts.js" */
/** @import { Exception, Meeting, Schedule } from "../client/api.js" */

/**
 * @typedef {object} OccurrenceField
 * @property {string} series for which it was decided, so that another host's change of the series is a conflict
 * @property {boolean} [cancelled]
 * @property {string} [start] if it is moved
 * @property {string} [minutes]
 */

/** @param {string} name of a field */
export const isDate = (name) => /^\d{4}-\d\d-\d\d$/.test(name);

/**
 * Identifies the times of a series. The server drops its exceptions when this changes.
 * @param {Partial<Schedule>} [schedule]
 */
const seriesOf = ({ start, zone, repeat } = {}) => [start, zone, repeat].join();

/**
 * @param {Schedule | undefined} schedule
 * @param {{cancelled?: boolean, start?: string, minutes?: number | string}} [exception]
 * @returns {OccurrenceField}
 */
export const fieldOfException = (schedule, { cancelled, start, minutes } = {}) =>
  ({ series: seriesOf(schedule), cancelled, start, minutes: minutes?.toString() });

/**
 * @param {OccurrenceField} field
 * @returns {Exception | null} null if the occurrence follows its series
 */
export function exceptionOfField({ cancelled, start, minutes }) {
  if (cancelled) return { cancelled };
  return start === undefined ? null : { start, minutes: Number(minutes) };
}

/**
 * Returns the wall-clock time at which a series has its occurrence on a date.
 * @param {Schedule} schedule
 * @param {string} date
 */
export const regularStart = ({ start }, date) => date + start.slice(date.length);

/**
 * Reports whether a date keeps its exception if the form's schedule is saved, as calendar.Series.Inherit decides.
 * @param {Meeting} meeting
 * @param {Fields} values of the form
 * @param {string} date
 */
export const keepsException = ({ schedule }, values, date) =>
  Boolean(schedule?.repeat) && seriesOf(values) === seriesOf(schedule) && (!values.until || date <= values.until);
