// @ts-check
// The console's tabs, and the view below them.
import { h } from "../../../web/page/ui/elements.js";
import { addressOf } from "../state/address.js";
import { verdictOf } from "../state/overview.js";
import { tabsOf } from "../state/tabs.js";
import { historyView } from "./history.js";
import { overviewView } from "./overview.js";

/**
 * @typedef {object} Options of the node, from console.Options
 * @property {string[]} features those that are on
 * @property {string} [meetingURL] only where the mesh runs for a demo
 */

/** A background tab shows the cluster's health in its title. */
const TITLE_MARKS = { "down": "■ ", "poor": "▲ ", "": "" };

/**
 * @param {import("../state/overview.js").Overview} overview
 * @param {import("../state/history.js").SessionHistory} sessions
 * @param {Options} options
 */
export function consolePage(overview, sessions, options) {
  const { route, params } = sessions.state, current = route ? route.tab ?? params.view ?? "" : "overview";
  const title = route ? `${route.title} · maille` : `${TITLE_MARKS[verdictOf(overview.state).tone]}maille`;
  const tabs = tabsOf(options.features, current).map(({ tab, label }) => h("a", {
    href: addressOf(tab === "overview" ? {} : { view: tab }),
    "data-tab": tab, "aria-current": tab === current && "page",
  }, label));
  return [
    h("nav", { "aria-label": "Console", sync: () => { document.title = title; } },
      h("div", { id: "tabs" }, h("strong", {}, "maille"), tabs)),
    route ? historyView(sessions, route) : overviewView(overview, options),
  ];
}
