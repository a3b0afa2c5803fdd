// @ts-check
// The card on which a host prepares the members, the rules and the proxies before the meeting.
import { t } from "../../../../web/page/i18n.js";
import { h } from "../../../../web/page/ui/elements.js";
import { box, button, feedbackArea, heading, hint } from "../../../../web/page/ui/widgets.js";
import { showBoard } from "./board.js";
import { councilNotices, setupButtons } from "./setup.js";

/**
 * @param {import("../../state/council/council.js").Council} council
 * @param {import("../../../../web/page/state/feedback.js").Feedback} feedback
 */
export function councilCard(council, feedback) {
  const { loaded, sitting: { members, rules } } = council.state, proxies = members.filter(({ holder }) => holder).length;
  return box("card stack wide", heading("h2", t("council")), hint(t("councilHint")),
    members.length > 0 && h("p", { id: "council-summary" }, [
      t("councilCount", { n: members.length }), t("councilProxies", { n: proxies }),
      t("actionOn", { action: t("rulesQuorum"), name: t(`quorum_${rules.quorum}`) }),
    ].join(" · ")),
    // The names show immediately whether a pasted list was read as intended.
    members.length > 0 && hint(members.map(({ name }) => name).join(" · "), { id: "council-names" }),
    councilNotices(council),
    feedbackArea(feedback),
    loaded && box("row",
      members.length > 0 && button(t("councilBoard"), { id: "council-open", class: "tonal", icon: "people" },
        () => showBoard(council, false)),
      setupButtons(council, feedback, "")));
}
