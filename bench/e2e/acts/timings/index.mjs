// Gaps and adaptation times. Each act has an entry in lib/timings.mjs.
import congestedLink from "./congested-link.mjs";
import drain from "./drain.mjs";
import failover from "./failover.mjs";
import firstFrame from "./first-frame.mjs";
import fullResolution, { busy } from "./full-resolution.mjs";
import groupMove from "./group-move.mjs";
import liveStream from "./live-stream.mjs";
import newcomerLatency from "./newcomer-latency.mjs";
import partialOutage from "./partial-outage.mjs";
import rejoin from "./rejoin.mjs";
import reverseProxies from "./reverse-proxies.mjs";

/** @type {import("../../lib/groups.mjs").Act[]} */
export default [
  { name: "drain", dev: true, cases: drain },
  { name: "first-frame", dev: true, benchmark: true, cases: firstFrame },
  { name: "newcomer-latency", dev: true, cases: newcomerLatency },
  { name: "full-resolution", dev: true, cases: fullResolution },
  { name: "full-resolution-busy", dev: true, benchmark: true, cases: busy },
  { name: "congested-link", cases: congestedLink },
  { name: "live-stream", cases: liveStream },
  ...reverseProxies,
  ...failover,
  ...partialOutage,
  ...rejoin,
  groupMove,
];
