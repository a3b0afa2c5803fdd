// @ts-check
// Where each part of the service appears on the call's screen.
import { t } from "../../../../web/page/i18n.js";
import { button } from "../../../../web/page/ui/widgets.js";
import { GUIDE } from "../../state/context.js";
import { moderates } from "../../state/role.js";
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
 * @param {object} features
 * @param {import("../../state/context.js").MeetingContext} features.context
 * @param {import("./handles.js").Moderation} features.moderation with the feedback of the participant list
 * @param {import("./handles.js").Moderation} features.controls with that of the host controls
 * @param {import("./handles.js").Groups} features.groups
 * @param {import("../polls/context.js").Polls} features.polls
 * @param {import("../../state/pending.js").Pending} features.pending
 * @returns {import("../../../../web/page/ui/extension.js").CallParts}
 */
export function callParts({ context, moderation, controls, groups, polls, pending }) {
  const { loop } = moderation, isHost = moderates(loop.state);
  return {
    cards: [
      interruptionCard(moderation), streamCard(moderation), waitingCard(moderation), ...groupCards(groups),
      pollCard(polls),
    ],
    chat: keptChats(groups),
    people: isHost && moderationView(moderation),
    panels: [pollsPanel(polls), groupsPanel(groups, pending)],
    tools: isHost && hostToggle(),
    more: [
      groupsToggle(groups),
      pollsToggle(polls),
      button(t("invite"), { id: "invite", icon: "add" }, () => openInvitation(loop.state.status.meeting, context.client)),
      button(t("guide"), { icon: "info" }, () => open(GUIDE, "_blank", "noopener")),
    ],
    overlays: isHost && hostPanel(controls, context, pending),
  };
}
