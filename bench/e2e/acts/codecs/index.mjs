// Every codec between Chromium and Firefox.
import codecChange from "./codec-change.mjs";
import codecFeatures from "./codec-features.mjs";
import matrix from "./matrix.mjs";

/** @type {import("../../lib/groups.mjs").Act[]} */
export default [
  { name: "codec-features", dev: true, cases: codecFeatures },
  ...codecChange,
  ...matrix,
];
