// Where nodes listen when they share this machine's network.
import os from "node:os";
import { Skip } from "./check.mjs";

/** The default ports of a node. */
export const PORTS = { signal: 7880, ice_tcp: 7881, media_udp: 7882, link: 7883, cluster: 7884, gossip: 7946 };
export const ADMIN_PORT = 6789;
/** Each further node on an address adds this to its ports, as in `maille dev`. */
export const PORT_STEP = 10;

/**
 * @typedef {object} NodeURLs
 * @property {string} region
 * @property {string} ws for clients
 * @property {string} page for browsers
 * @property {string} http for this process
 * @property {string} admin for this process
 */

/**
 * @param {string} region
 * @param {string} signal host and port
 * @param {string} admin host and port
 * @returns {NodeURLs}
 */
export const urlsOf = (region, signal, admin) =>
  ({ region, ws: `ws://${signal}`, page: `http://${signal}`, http: `http://${signal}`, admin: `http://${admin}` });

/** The nodes of `maille dev`, by region. */
export const nodes = Object.fromEntries(["paris", "lyon", "marseille"].map((region, i) =>
  [region, urlsOf(region, `127.0.0.1:${PORTS.signal + PORT_STEP * i}`, `127.0.0.1:${ADMIN_PORT + PORT_STEP * i}`)]));

/**
 * Returns an address of this machine for nodes that serve Firefox, which sends no UDP to a loopback address.
 * @returns {string}
 */
export function interfaceAddress() {
  const found = Object.values(os.networkInterfaces()).flat().find((a) => a.family === "IPv4" && !a.internal);
  if (!found) throw new Skip("Firefox needs a network interface besides loopback");
  return found.address;
}
