// @ts-check
// Where each part of the service appears on the call's screen.
import { t } from "../../../../web/page/i18n.js";
import { button } from "../../../../web/page/ui/widgets.js";
import { GUIDE } from "../../state/context.js";
import { groupCards } from "../groups/cards.js";
import { keptChats } from "../groups/debrief.js";
import { groupsPanel, groupsToggle } from "../groups/panel.js";
import { openInvitation } from "../invitation.js";
import { pollCard, pollsPanel, pollsToggle } from "../polls/panel.js";
import { hostPanel, hostToggle } from "./hostpanel.js";
import { interruptionCard, moderationView } from "./moderation.js";
import { streamCard } from "./streaming.js";
import { waitingCard } from "./waitingroom.js";

/**
 * The call asks for these at every draw, so each large part is a memo.
 * @param {import("../../state/moderation.js").Moderation} moderation
 * @param {import("../../state/groups/groups.js").Groups} groups
 * @param {import("../../state/polls/polls.js").Polls} polls
 * @returns {import("../../../../web/page/ui/extension.js").CallParts}
 */
export function callParts(moderation, groups, polls) {
  const { moderates, context: { client } } = moderation;
  return {
    cards: [
      interruptionCard(moderation), streamCard(moderation), waitingCard(moderation), ...groupCards(groups),
      pollCard(polls),
    ],
    chat: keptChats(groups),
    people: moderates && moderationView(moderation),
    panels: [pollsPanel(polls), groupsPanel(groups)],
    tools: moderates && hostToggle(),
    more: [
      groupsToggle(groups),
      pollsToggle(polls),
      button(t("invite"), { id: "invite", icon: "add" }, () => openInvitation(moderation.state.status.meeting, client)),
      button(t("guide"), { icon: "info" }, () => open(GUIDE, "_blank", "noopener")),
    ],
    overlays: moderates && hostPanel(moderation),
  };
}
