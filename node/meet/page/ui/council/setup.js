// @ts-check
// What the card and the board have in common: the buttons that edit the list and the rules, and the notices.
import { t } from "../../../../web/page/i18n.js";
import { h } from "../../../../web/page/ui/elements.js";
import { button } from "../../../../web/page/ui/widgets.js";
import { describeUnsaved } from "../../state/council/describe.js";
import { editMembers } from "./members.js";
import { editRules } from "./rules.js";

/** @import { Council } from "../../state/council/council.js" */

/**
 * @param {Council} council
 * @param {import("../../../../web/page/state/feedback.js").Feedback} feedback confirms a save
 * @param {string} look of the first button
 */
export const setupButtons = (council, feedback, look) => [
  button(t(council.state.sitting.members.length ? "membersEdit" : "membersPaste"),
    { id: "council-members", class: look }, () => editMembers(council, feedback)),
  button(t("rules"), { id: "council-rules", class: look === "primary" ? "" : look }, () => editRules(council, feedback)),
];

/** @param {Council} council */
export function councilNotices({ state }) {
  const { loaded, stale, unused } = state, unsaved = loaded && describeUnsaved(state);
  return h("div", { class: "council-notices stack tight", role: "status" },
    stale && h("p", { key: "stale", class: "alert" }, t("councilStale")),
    unsaved && h("p", { key: "unsaved", class: "alert calm", "data-draft": "unsaved" }, unsaved),
    unused.length > 0 && h("p", { key: "unused", class: "alert calm" }, t("listUnused", { cells: unused.join(" · ") })));
}
