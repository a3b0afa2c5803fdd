// Recordings to files and to HLS.
import hlsFailover from "./hls-failover.mjs";
import recordedFiles from "./recorded-files.mjs";

/** @type {import("../../lib/groups.mjs").Act[]} */
export default [
  { name: "recorded-files", dev: true, cases: recordedFiles },
  { name: "hls-failover", cases: hlsFailover },
];
