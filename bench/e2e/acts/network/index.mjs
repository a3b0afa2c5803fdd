// TURN, HTTPS, and two minutes of the soak test.
import soak from "../../soak/meeting.mjs";
import httpsACME from "./https-acme.mjs";
import turnProxy from "./turn-proxy.mjs";
import turn from "./turn.mjs";

/** @type {import("../../lib/groups.mjs").Act[]} */
export default [
  { name: "turn", cases: turn },
  ...turnProxy,
  { name: "https-acme", cases: httpsACME },
  ...soak,
];
