// @ts-check
// The question to the last host who leaves.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { openDialog } from "../../../../web/page/ui/dialogs.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionButton, box, button, feedbackArea } from "../../../../web/page/ui/widgets.js";

/**
 * Leaves, unless that would abandon participants, a recording or a restriction.
 * @param {import("../../state/moderation.js").Moderation} moderation
 * @param {boolean} inGroups
 * @param {() => void} leave
 */
export function requestLeave(moderation, inGroups, leave) {
  const abandoned = moderation.abandonedByLeaving(inGroups);
  if (!abandoned) return leave();
  const { storing, restrictions } = abandoned, { locked } = moderation.state.status, feedback = new Feedback();
  const [title, effect] = inGroups ? [t("leaveGroups"), t("leaveGroupsHint")] : [t("lastHost"), t("lastHostHint")];
  openDialog(title, ({ close }) => [
    h("p", { id: "consequence" }, [effect, storing && t("lastHostRecording"), restrictions].filter(Boolean).join(" ")),
    feedbackArea(feedback),
    box("stack tight",
      storing && actionButton(feedback, t("stopAndLeave"), { id: "stop-and-leave", class: "primary" },
        () => moderation.stopStoring().then(leave)),
      button(t("justLeave"), { id: "just-leave", class: storing ? "" : "primary" }, leave),
      locked && actionButton(feedback, t("unlockAndLeave"), { id: "unlock-and-leave" },
        () => moderation.unlock().then(leave)),
      actionButton(feedback, t("endForAll"), { id: "end-and-leave", class: "caution" }, () => moderation.endMeeting()),
      button(t("cancel"), { class: "plain" }, close)),
  ], { "aria-describedby": "consequence" });
}
