// @ts-check
// The hosts' view of the waiting room: its list among the participants, and the card that draws attention to it.
import { t } from "../../../../web/page/i18n.js";
import { openPanel } from "../../../../web/page/state/extension.js";
import { h } from "../../../../web/page/ui/elements.js";
import { focus } from "../../../../web/page/ui/render.js";
import { actionButton, box, button, heading, hint } from "../../../../web/page/ui/widgets.js";
import { decideOnVisitors, describeVisitor, describeWaiting, knocking } from "../../state/waitingroom.js";
import { answerOf, cardAction } from "./cardbuttons.js";

/** @import { View } from "../../../../web/page/ui/elements.js" */
/** @import { Moderation } from "./handles.js" */

const TITLE_ID = "waiting-title";

/**
 * @param {Moderation} moderation
 * @returns {import("../../../../web/page/ui/extension.js").Card}
 */
export function waitingCard(moderation) {
  const { waiting } = moderation.loop.state.status, first = knocking(waiting).at(0), label = t("admit");
  const admit = first && cardAction(moderation, "people", label, {
    id: "waiting-admit", class: "primary small", "data-subject": first.id,
    "aria-label": t("actionOn", { action: label, name: first.name }),
  }, () => moderation.loop.perform(decideOnVisitors, "admit", [first]));
  const showList = () => {
    moderation.call.update(openPanel, "people");
    focus(TITLE_ID);
  };
  return {
    id: "waiting-notice", text: describeWaiting(waiting), level: "info", live: { role: "status" },
    controls: [admit, button(t("waitingList"), { id: "waiting-open", class: "small" }, showList)],
    answer: admit && answerOf(label, admit),
  };
}

/** @param {Moderation} moderation */
export function waitingList(moderation) {
  const { loop, feedback } = moderation, { waiting } = loop.state.status, all = knocking(waiting);
  return waiting.length > 0 && h("div", { class: "waiting-room stack tight", "data-focus-fallback": TITLE_ID },
    heading("h3", t("waitingRoomCount", { n: waiting.length }), { id: TITLE_ID }),
    all.length > 1 && box("row fill",
      actionButton(feedback, t("admitAll"), { id: "admit-all", class: "small" },
        () => loop.perform(decideOnVisitors, "admit", all)),
      actionButton(feedback, t("refuseAll"), { id: "refuse-all", class: "small" },
        () => loop.perform(decideOnVisitors, "refuse", all))),
    h("ul", { id: "waiting-list", role: "list" }, waiting.map((visitor) => row(moderation, visitor))));
}

/**
 * @param {Moderation} moderation
 * @param {import("../../state/waitingroom.js").Visitor} visitor
 */
function row(moderation, visitor) {
  const { id, name, held } = visitor;
  /** @type {(decision: "admit" | "refuse", label: string, look: string) => View} */
  const choice = (decision, label, look) => actionButton(moderation.feedback, label, {
    key: `${decision} ${id}`, class: `${decision} ${look} small`, "aria-label": t("actionOn", { action: label, name }),
  }, () => moderation.loop.perform(decideOnVisitors, decision, [visitor]));
  return h("li", { key: `${id} ${held}`, class: "row spread" },
    box("lines", h("strong", {}, name), hint(describeVisitor(visitor))),
    box("row",
      choice("admit", t(held ? "bringBack" : "admit"), "primary"),
      choice("refuse", t(held ? "remove" : "refuse"), "plain")));
}
