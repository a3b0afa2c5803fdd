// @ts-check
// Connects a running call to what the service adds to it: the hosts' controls, groups, polls, names and invitation.
import { Attribute, Topic } from "../../web/page/client/extension.js";
import { t } from "../../web/page/i18n.js";
import { notify } from "../../web/page/state/extension.js";
import { Groups } from "./state/groups/groups.js";
import { Moderation } from "./state/moderation.js";
import { Naming } from "./state/naming.js";
import { Polls } from "./state/polls/polls.js";
import { followStream, noticesAnnounced } from "./state/streamnotice.js";
import { requestLeave } from "./ui/call/leaving.js";
import { participantActions } from "./ui/call/moderation.js";
import { namingActions } from "./ui/call/naming.js";
import { callParts } from "./ui/call/parts.js";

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
  const groups = new Groups(client, call), moderation = new Moderation(context, call, () => groups.open);
  const polls = new Polls(client, call, groups), stream = followStream({ client, call });
  const naming = new Naming(client, call, renamed);
  return {
    parts: () => callParts(moderation, groups, polls),
    actions: (participant) => [...namingActions(naming, participant), ...participantActions(moderation, participant)],
    leave: () => requestLeave(moderation, groups.open, () => call.leave()),
    serverMessage(topic, payload) {
      if (topic === Topic.GROUPS && !payload.reload) groups.announced(payload);
      if (topic === Topic.POLLS) polls.announced();
      if (topic === Topic.NOTICES) stream.update(noticesAnnounced);
    },
  };
}
