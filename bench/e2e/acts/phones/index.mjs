// SIP with real phones and a real proxy.
import kamailio from "./sip-kamailio.mjs";
import phones from "./sip-phones.mjs";

/** @type {import("../../lib/groups.mjs").Act[]} */
export default [
  { name: "sip-phones", cases: phones },
  { name: "sip-kamailio", cases: kamailio },
];
