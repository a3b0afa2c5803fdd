// @ts-check
// The card on which a host prepares the members, the rules and the proxies before the meeting.
import { t } from "../../../../web/page/i18n.js";
import { h } from "../../../../web/page/ui/elements.js";
import { box, button, feedbackArea, heading, hint } from "../../../../web/page/ui/widgets.js";
import { openBoard, setupButtons } from "./board.js";

/** @import { Council } from "../../state/council/council.js" */

/**
 * @param {Council} council
 * @param {() => Promise<Council>} load returns another for the board, which has its own feedback and buttons
 */
export function councilCard(council, load) {
  const { members, rules } = council.state.sitting, proxies = members.filter(({ holder }) => holder).length;
  const open = () => council.feedback.run("board", async () => {
    const { signal } = openBoard(await load(), false);
    signal.addEventListener("abort", () => council.refresh());
  });
  return box("card stack wide", heading("h2", t("council")), hint(t("councilHint")),
    members.length > 0 && h("p", { id: "council-summary" }, [
      t("councilCount", { n: members.length }), t("councilProxies", { n: proxies }),
      t("actionOn", { action: t("rulesQuorum"), name: t(`quorum_${rules.quorum}`) }),
    ].join(" · ")),
    // The names show immediately whether a pasted list was read as intended.
    members.length > 0 && hint(members.map(({ name }) => name).join(" · "), { id: "council-names" }),
    feedbackArea(council.feedback),
    box("row",
      members.length > 0 && button(t("councilBoard"), { id: "council-open", class: "tonal", icon: "people" }, open),
      setupButtons(council, "")));
}
