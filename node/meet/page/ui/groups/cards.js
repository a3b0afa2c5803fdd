// @ts-check
// The cards above the tiles while groups are open: where the user is, and who needs a host.
import { t } from "../../../../web/page/i18n.js";
import { h } from "../../../../web/page/ui/elements.js";
import { button } from "../../../../web/page/ui/widgets.js";
import { formatDuration } from "../../state/format.js";
import {
  GROUPS_PANEL, callingRooms, groupsAreOpen, homeGroup, invitingGroup, isHelpAsked, latecomersOf, ownGroup, roomsOf,
} from "../../state/groups/overview.js";
import { acceptInvitation, askForHelp, enterGroup, useAudio } from "../../state/groups/requests.js";
import { moderates } from "../../state/role.js";
import { answerOf, cardAction, panelButton } from "../call/cardbuttons.js";

/** @import { Card } from "../../../../web/page/ui/extension.js" */
/** @import { Groups } from "../call/handles.js" */

/** The latecomers whom a card names. */
const NAME_LIMIT = 3;

/** @param {Groups} groups */
export const groupCards = (groups) => [placeCard(groups), companionCard(groups), helpCard(groups)];

/**
 * Asks a companion before a move, and offers audio to one who is in a group without it.
 * @param {Groups} groups
 * @returns {Card}
 */
function companionCard(groups) {
  const { loop } = groups, { state } = loop, invited = invitingGroup(state), label = t("groupsJoinWithAudio");
  /** @type {Card} */
  const card = { id: "groups-companion", level: "info", live: { role: "status" }, text: "" };
  if (ownGroup(state) && state.call.companion) {
    const controls = button(t("enableSound"), { id: "groups-audio" }, () => loop.update(useAudio, true));
    return { ...card, text: t("groupsWithoutAudio"), controls };
  }
  const sidelined = state.overview.sidelined ? t("groupsSidelined") : "";
  if (!invited) return { ...card, text: sidelined };
  const withAudio = cardAction(groups, GROUPS_PANEL, label, { id: "groups-accept", class: "primary" },
    () => loop.perform(acceptInvitation, invited.id, true));
  const silently = cardAction(groups, GROUPS_PANEL, t("groupsJoinSilently"), { id: "groups-accept-silently" },
    () => loop.perform(acceptInvitation, invited.id, false));
  return {
    ...card, text: `${t("groupsInvited", { name: invited.name })} ${sidelined}`.trim(),
    controls: [withAudio, silently], answer: answerOf(label, withAudio),
  };
}

/**
 * @param {Groups} groups
 * @returns {Card}
 */
function placeCard(groups) {
  const { call, loop } = groups, { state } = loop, { seconds } = state.countdown;
  const open = groupsAreOpen(state), own = ownGroup(state), home = homeGroup(state), helpAsked = isHelpAsked(state);
  const { may_choose: mayChoose, may_return: mayReturn, sidelined } = state.overview;
  const outside = moderates(state) || home ? "groupsInMainRoom" : mayChoose ? "groupsChooseOne" : "groupsUnassigned";
  const helpLabel = t(helpAsked ? "groupsCancelHelp" : "groupsAskHelp");
  /**
   * A phone only shows the icon of a brief button. In the main room, the way to a group keeps its label.
   * @type {(id: string, icon: string, brief: unknown) => import("../../../../web/page/ui/widgets.js").ButtonProps}
   */
  const look = (id, icon, brief) => ({ id, icon, class: brief ? "brief" : "" });
  return {
    id: "groups-place", level: "info", live: { role: "status" },
    text: own ? t("groupsYouAreIn", { name: own.name }) : open && !invitingGroup(state) && !sidelined ? t(outside) : "",
    controls: open && [
      seconds !== undefined && h("span", { id: "groups-timer", role: "timer" }, formatDuration(seconds)),
      !moderates(state) && (own || !mayChoose) && cardAction(groups, GROUPS_PANEL, helpLabel,
        look("groups-ask", helpAsked ? "clock" : "help", own ?? home), () => loop.perform(askForHelp, !helpAsked)),
      !mayChoose && own && mayReturn && cardAction(groups, GROUPS_PANEL, t("mainRoom"),
        look("groups-leave", "back", true), () => loop.perform(enterGroup, "")),
      !mayChoose && home && cardAction(groups, GROUPS_PANEL, t("groupsBackTo", { name: home.name }),
        look("groups-back", "grid", false), () => loop.perform(enterGroup, home.id)),
      mayChoose && panelButton(call, GROUPS_PANEL, t("groups"), look("groups-list", "grid", own)),
    ],
  };
}

/**
 * @param {Groups} groups
 * @returns {Card}
 */
function helpCard(groups) {
  const { loop } = groups, calling = callingRooms(loop.state), latecomers = latecomersOf(loop.state), label = t("groupsEnter");
  const first = calling.at(0) ?? (latecomers.length > 0 ? roomsOf(loop.state)[0] : undefined);
  const visit = first && cardAction(groups, GROUPS_PANEL, label, {
    id: "groups-visit", class: "primary", "data-subject": first.id || "main",
    "aria-label": t("actionOn", { action: label, name: first.name }),
  }, () => loop.perform(enterGroup, first.id));
  const more = latecomers.length > NAME_LIMIT ? ` +${latecomers.length - NAME_LIMIT}` : "";
  const sentences = [
    calling.length > 0 && t("groupsHelpFor", { names: calling.map(({ name }) => name).join(", ") }),
    latecomers.length > 0 && t("groupsLatecomers", { names: `${latecomers.slice(0, NAME_LIMIT).join(", ")}${more}` }),
  ];
  return {
    id: "groups-help", level: "wait", live: { role: "status" }, text: sentences.filter(Boolean).join(" · "),
    controls: visit, answer: visit && answerOf(label, visit),
  };
}
