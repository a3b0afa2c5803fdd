// @ts-check
// The cards above the tiles while groups are open: where the user is, a call for help, and the hosts' message.
import { t } from "../../../../web/page/i18n.js";
import { h } from "../../../../web/page/ui/elements.js";
import { iconButton } from "../../../../web/page/ui/widgets.js";
import { formatDuration } from "../../state/format.js";
import { GROUPS_PANEL } from "../../state/groups/groups.js";
import { answerOf, cardAction, panelButton } from "../call/cardbuttons.js";

/** @import { Card } from "../../../../web/page/ui/call/cards.js" */
/** @import { Groups } from "../../state/groups/groups.js" */

/** @param {Groups} groups */
export const groupCards = (groups) => [placeCard(groups), helpCard(groups), messageCard(groups)];

/**
 * @param {Groups} groups
 * @returns {Card}
 */
function placeCard(groups) {
  const { call, open, own, moderates } = groups, mayChoose = groups.state.overview.may_choose;
  const { seconds } = groups.countdown.state;
  const outside = moderates ? "groupsInMainRoom" : mayChoose ? "groupsChooseOne" : "groupsUnassigned";
  return {
    id: "groups-place", level: "info", live: { role: "status" },
    text: own ? t("groupsYouAreIn", { name: own.name }) : open ? t(outside) : "",
    controls: open && [
      seconds !== undefined && h("span", { id: "groups-timer", role: "timer" }, formatDuration(seconds)),
      own && !moderates && cardAction(groups, GROUPS_PANEL, t(own.help ? "groupsCancelHelp" : "groupsAskHelp"),
        { id: "groups-ask" }, () => groups.toggleHelp()),
      mayChoose && panelButton(call, GROUPS_PANEL, t("groups"), { id: "groups-list" }),
    ],
  };
}

/**
 * @param {Groups} groups
 * @returns {Card}
 */
function helpCard(groups) {
  const { calling } = groups, first = calling.at(0), label = t("groupsEnter");
  const visit = first && cardAction(groups, GROUPS_PANEL, label, {
    id: "groups-visit", class: "primary", "aria-label": t("actionOn", { action: label, name: first.name }),
  }, () => groups.enter(first.id));
  return {
    id: "groups-help", level: "wait", live: { role: "status" },
    text: first ? t("groupsHelpFor", { names: calling.map(({ name }) => name).join(", ") }) : "",
    controls: visit, answer: visit && answerOf(label, visit),
  };
}

/**
 * @param {Groups} groups
 * @returns {Card}
 */
const messageCard = (groups) => ({
  id: "groups-message", text: groups.state.message, level: "info", live: { role: "alert" },
  controls: iconButton("close", t("dismiss"), {
    "data-focus-fallback": "grid", onclick: () => groups.dismissMessage(),
  }),
});
