// @ts-check
// Converts a local time of any time zone, which Date cannot do.

/**
 * @param {number} instant Unix ms
 * @param {string} zone
 * @returns {number} the zone's offset from UTC in ms. Swedish has the format of ISO 8601.
 */
const offsetAt = (instant, zone) =>
  Date.parse(`${new Date(instant).toLocaleString("sv", { timeZone: zone }).replace(" ", "T")}Z`) - instant;

/**
 * @param {string} local such as 2027-03-22T10:00
 * @param {string} zone an IANA name
 * @returns {number} Unix ms, or NaN if this browser does not know the zone
 */
export function instantOf(local, zone) {
  const asUTC = Date.parse(`${local}Z`);
  try {
    return asUTC - offsetAt(asUTC - offsetAt(asUTC, zone), zone); // the first offset can be from before a clock change
  } catch {
    return NaN;
  }
}
