// The console, metrics and alerts.
import consoleCases from "./console.mjs";
import idleParticipantCost from "./idle-participant-cost.mjs";
import prometheusAlerts from "./prometheus-alerts.mjs";

/** @type {import("../../lib/groups.mjs").Act[]} */
export default [
  { name: "console", dev: true, cases: consoleCases },
  { name: "idle-participant-cost", cases: idleParticipantCost },
  { name: "prometheus-alerts", cases: prometheusAlerts },
];
