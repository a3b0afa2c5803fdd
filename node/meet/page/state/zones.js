// @ts-check
// The time zones from which a host chooses. Only the server converts between them.

export const ownZone = () => new Intl.DateTimeFormat().resolvedOptions().timeZone;

/** Returns the IANA names that this browser knows, by their first part, such as "Europe". */
export function zonesByArea() {
  /** @type {Map<string, string[]>} */
  const areas = new Map();
  for (const zone of Intl.supportedValuesOf("timeZone").filter((name) => name.includes("/"))) {
    const [area] = zone.split("/");
    areas.set(area, [...areas.get(area) ?? [], zone]);
  }
  return areas;
}

/**
 * The city comes first, so that typing it selects the zone.
 * @param {string} zone
 */
export const zoneLabel = (zone) => zone.split("/").reverse().join(", ").replaceAll("_", " ");
