// @ts-check
// The console's tabs, and the view below them.
import { h } from "../../../web/page/ui/elements.js";
import { addressOf } from "../state/address.js";
import { verdictOf } from "../state/overview.js";
import { historyView } from "./history.js";
import { overviewView } from "./overview.js";

const TABS = { overview: "Overview", sessions: "Sessions", networks: "Networks", users: "Users", usage: "Usage" };
/** A background tab shows the cluster's health in its title. */
const TITLE_MARKS = { "down": "■ ", "poor": "▲ ", "": "" };

/**
 * @param {import("../state/overview.js").Overview} overview
 * @param {import("../state/history.js").SessionHistory} sessions
 * @param {string} [meetingURL]
 */
export function consolePage(overview, sessions, meetingURL) {
  const { route, params } = sessions.state, current = route ? route.tab ?? params.view : "overview";
  const title = route ? `${route.title} · maille` : `${TITLE_MARKS[verdictOf(overview.state).tone]}maille`;
  const tabs = Object.entries(TABS).map(([tab, label]) => h("a", {
    href: addressOf(tab === "overview" ? {} : { view: tab }),
    "data-tab": tab, "aria-current": tab === current && "page",
  }, label));
  return [
    h("nav", { "aria-label": "Console", sync: () => { document.title = title; } },
      h("div", { id: "tabs" }, h("strong", {}, "maille"), tabs)),
    route ? historyView(sessions, route) : overviewView(overview, meetingURL),
  ];
}
