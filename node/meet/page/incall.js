// @ts-check
// Connects a running call to what the service adds to it: the hosts' controls, groups, polls, names and invitation.
import { Attribute, Topic } from "../../web/page/client/extension.js";
import { t } from "../../web/page/i18n.js";
import { markSplit, notify } from "../../web/page/state/extension.js";
import { groupsAnnounced, startGroups } from "./state/groups/groups.js";
import { groupsAreOpen } from "./state/groups/overview.js";
import { mainRoomOf } from "./state/groups/room.js";
import { setGroupsOpen, startModeration } from "./state/moderation.js";
import { startNaming } from "./state/naming.js";
import { pendingOf } from "./state/pending.js";
import { pollsAnnounced } from "./state/polls/polls.js";
import { followStream, noticesAnnounced } from "./state/streamnotice.js";
import { handleOf } from "./ui/call/handles.js";
import { requestLeave } from "./ui/call/leaving.js";
import { participantActions } from "./ui/call/moderation.js";
import { namingActions, resumeRename } from "./ui/call/naming.js";
import { callParts } from "./ui/call/parts.js";
import { connectPolls } from "./ui/polls/panel.js";

/**
 * @param {import("./state/context.js").MeetingContext} context
 * @param {import("../../web/page/extension.js").Call} call
 * @param {(name: string) => void} renamed the user has changed their name
 * @returns {import("../../web/page/extension.js").Feature | undefined}
 */
export function serveCall(context, call, renamed) {
  const { client, signal } = context;
  if (signal.aborted) return void call.leave();
  signal.addEventListener("abort", () => call.leave(), { signal: call.signal });
  if (call.state.room.self.attributes[Attribute.ATTENDANCE]) {
    call.update(notify, t("attendanceNotice"), { important: true });
  }
  const groups = startGroups(context, call), moderation = startModeration(context, call);
  const polls = connectPolls(context, call, () => groupsAreOpen(groups.state)), stream = followStream({ client, call });
  const naming = startNaming(context, call, renamed), pending = pendingOf({ call, moderation, groups, polls: polls.loop });
  groups.subscribe((state, before) => {
    const open = groupsAreOpen(state);
    if (open === groupsAreOpen(before)) return;
    moderation.update(setGroupsOpen, open);
    call.update(markSplit, open ? mainRoomOf(state.call.room.name) : "");
  });
  resumeRename(naming);
  const features = {
    context, pending, polls, groups: handleOf(groups, call),
    moderation: handleOf(moderation, call), controls: handleOf(moderation, call),
  };
  return {
    parts: () => callParts(features),
    actions: (participant) =>
      [...namingActions(naming, participant, client.encrypted), ...participantActions(moderation, participant)],
    leave: () => requestLeave(features.moderation, pending, () => call.leave()),
    serverMessage(topic, payload) {
      if (topic === Topic.GROUPS && !payload.reload) groups.update(groupsAnnounced, payload);
      if (topic === Topic.POLLS) polls.loop.update(pollsAnnounced);
      if (topic === Topic.NOTICES) stream.update(noticesAnnounced);
    },
  };
}
