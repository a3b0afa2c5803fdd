// @ts-check
// The questions before the user leaves the meeting, or ends it.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { confirmed, openDialog, pendingList } from "../../../../web/page/ui/dialogs.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionButton, box, button, feedbackArea } from "../../../../web/page/ui/widgets.js";
import { abandonsMeeting, endMeeting, stopOutputs, unlock } from "../../state/leaving.js";
import { runningOutputs } from "../../state/outputs.js";
import { describeRestrictions } from "../../state/waitingroom.js";

/** @import { Pending } from "../../state/pending.js" */

/**
 * Leaves, unless that would abandon the meeting, or cut short something of the user's own.
 * @param {import("./handles.js").Moderation} moderation
 * @param {Pending} pending
 * @param {() => void} leave
 */
export async function requestLeave({ loop }, pending, leave) {
  if (abandonsMeeting(loop.state)) return askLastHost(loop, pending, leave);
  const agreed = pending.own().length === 0 || await confirmed(t("leaveQuestion"), t("leavePending"), t("justLeave"), pending.own);
  if (agreed) leave();
}

/**
 * @param {import("./handles.js").Moderation["loop"]} loop
 * @param {Pending} pending
 * @param {() => void} leave
 */
function askLastHost(loop, pending, leave) {
  const feedback = new Feedback();
  const [title, effect] = loop.state.groupsOpen ? [t("leaveGroups"), t("leaveGroupsHint")] : [t("lastHost"), t("lastHostHint")];
  openDialog(title, ({ close }) => {
    const { status } = loop.state, storing = runningOutputs(loop.state).length > 0;
    return [
      h("div", { id: "consequence", class: "stack" },
        h("p", {}, [effect, storing && t("lastHostRecording"), describeRestrictions(status)].filter(Boolean).join(" ")),
        pendingList(pending.meeting())),
      feedbackArea(feedback),
      box("stack tight",
        storing && actionButton(feedback, t("stopAndLeave"), { id: "stop-and-leave", class: "primary" },
          () => loop.perform(stopOutputs).then(leave)),
        button(t("justLeave"), { id: "just-leave", class: storing ? "" : "primary" }, leave),
        status.locked && actionButton(feedback, t("unlockAndLeave"), { id: "unlock-and-leave" },
          () => loop.perform(unlock).then(leave)),
        actionButton(feedback, t("endForAll"), { id: "end-and-leave", class: "caution" }, () => loop.perform(endMeeting)),
        button(t("cancel"), { class: "plain" }, close)),
    ];
  }, { "aria-describedby": "consequence", "data-focus-fallback": "just-leave" });
}
