// @ts-check
// The console's tabs, and the features that they need.

/** @type {{tab: string, label: string, feature?: string}[]} a feature is named as in console.Options */
const TABS = [
  { tab: "overview", label: "Overview" },
  { tab: "sessions", label: "Sessions", feature: "history" },
  { tab: "networks", label: "Networks", feature: "history" },
  { tab: "users", label: "Users", feature: "meetings" },
  { tab: "usage", label: "Usage" },
];

/**
 * Returns the tabs to show. A link can still open one whose feature is off, because other nodes may have its data.
 * @param {string[]} features those that are on
 * @param {string} current
 */
export const tabsOf = (features, current) =>
  TABS.filter(({ tab, feature }) => !feature || features.includes(feature) || tab === current);
