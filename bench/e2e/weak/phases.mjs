// The rows of the weak-connection table.

/**
 * @typedef {object} Phase
 * @property {string} title
 * @property {"viewer" | "publisher" | "nodes"} hop the link that is impaired
 * @property {boolean} [twoNodes] without it, both participants use one server
 * @property {Partial<import("./link.mjs").Conditions>} [up]
 * @property {Partial<import("./link.mjs").Conditions>} [down]
 * @property {number} seconds
 * @property {boolean} [recovery] also measure the time to full resolution afterwards
 */

const both = (conditions) => ({ up: conditions, down: conditions });
const lossy = (percent) => both({ loss: percent / 100, burst: percent > 1 ? 2 : undefined });
const access = (title, hop, percent) => ({ title: `${title}, ${percent}% loss`, hop, ...lossy(percent), seconds: 14 });
const between = (title, percent) => ({ title: `${title}, ${percent}% loss`, hop: "nodes", twoNodes: true, ...lossy(percent), seconds: percent ? 16 : 4 });

/** @type {Record<string, Phase>} */
export const phases = {
  clean: { title: "no loss", hop: "viewer", seconds: 4 },
  "down-5": access("downlink", "viewer", 5),
  "down-15": access("downlink", "viewer", 15),
  "up-5": access("uplink", "publisher", 5),
  "up-15": access("uplink", "publisher", 15),
  "down-400k": { title: "downlink, 400 kbit/s", hop: "viewer", down: { kbit: 400 }, seconds: 16, recovery: true },
  outage: { title: "outage", hop: "viewer", ...both({ loss: 1 }), seconds: 2, recovery: true },
  "up-400k": { title: "uplink, 400 kbit/s", hop: "publisher", up: { kbit: 400 }, seconds: 16, recovery: true },
  "link-0": between("between nodes", 0),
  "link-1": between("between nodes", 1),
  "link-5": between("between nodes", 5),
};
