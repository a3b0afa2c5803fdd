// @ts-check
// The buttons with which maille dev shows the mesh to a first visitor.
import { t } from "../../i18n.js";
import { capital } from "../../state/names.js";
import { h } from "../elements.js";

/** The name that the visitor has in another tab. */
const OTHER_NAME = "Robin";

/**
 * @param {import("../../state/demo.js").Demo} demo
 * @param {Readonly<import("../../state/call.js").CallState>} state
 */
export function demoView(demo, { meeting: { id: room }, room: { self, participants } }) {
  const { elsewhere, state: { inviting, stopped, report } } = demo, place = capital(elsewhere?.region ?? "");
  const newTab = { target: "_blank", rel: "noopener" };
  const fragment = (/** @type {Record<string, string>} */ parameters) => `#${new URLSearchParams(parameters)}`;
  // A disabled button would lose the focus.
  return h("section", { id: "demo", "aria-labelledby": "demo-title", "data-focus-fallback": "demo-stop" },
    h("h2", { id: "demo-title" }, t("demoTitle")),
    h("button", {
      id: "demo-guest", type: "button", hidden: !elsewhere || participants.size > 1, "aria-disabled": inviting,
      onclick: () => elsewhere && demo.invite(elsewhere.region),
    }, t("demoGuest", { place })),
    h("button", {
      id: "demo-stop", type: "button", hidden: !demo.mayStop, "aria-disabled": stopped !== "",
      onclick: () => demo.stop(),
    }, stopped ? t("demoStarts", { place: capital(stopped) }) : t("demoStop", { place: capital(self.region) })),
    elsewhere && h("a", {
      id: "demo-other", ...newTab,
      href: `${elsewhere.url}/r/${encodeURIComponent(room)}${fragment({ region: elsewhere.region, name: OTHER_NAME })}`,
    }, t("demoOther", { place })),
    h("a", { id: "demo-console", ...newTab, href: demo.consoleURL + fragment({ room }) }, t("demoConsole")),
    h("p", { id: "demo-said", role: "status" }, report));
}
