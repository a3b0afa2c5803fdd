// @ts-check
// The dialog that creates a meeting.
import { t } from "../../../web/page/i18n.js";
import { Feedback } from "../../../web/page/state/feedback.js";
import { openDialog } from "../../../web/page/ui/dialogs.js";
import { bindForm, offerDiscard } from "../../../web/page/ui/drafts.js";
import { actionForm, box, button, feedbackArea, submitButton } from "../../../web/page/ui/widgets.js";
import { createMeeting, newMeetingForm } from "../state/meetings.js";
import { providerLink } from "./account.js";
import { accessField, switchField, titleField } from "./meetingfields.js";
import { scheduleFields } from "./schedule.js";

/**
 * Escape keeps the draft, and "Cancel" offers to discard it.
 * @param {import("../state/meetings.js").Home} home
 * @param {import("../client/api.js").Session} session
 */
export function openNewMeeting(home, session) {
  const feedback = new Feedback(), form = newMeetingForm(home.state);
  openDialog(t("newMeeting"), ({ close }) => {
    const controls = bindForm(home, form);
    /** @type {(name: string, excluded: string) => import("../../../web/page/ui/elements.js").View} */
    const exclusiveSwitch = (name, excluded) => switchField(name, {
      ...controls.checkbox(name),
      onchange(event) {
        controls.edit(name, event.target.checked);
        controls.edit(excluded, false);
      },
    });
    return actionForm(feedback, "create", () => home.perform(createMeeting),
      titleField(controls),
      scheduleFields(controls, { startLabel: t("scheduleTitle"), detailed: Boolean(controls.values.start) }),
      accessField(controls, session),
      exclusiveSwitch("webinar", "encrypted"), exclusiveSwitch("encrypted", "webinar"),
      feedbackArea(feedback),
      home.state.listing === "signed_out" && session.provider && providerLink(session.provider),
      box("row end dialog-actions",
        button(t("cancel"), {}, async () => await offerDiscard(home, form) && close()),
        submitButton(feedback, t("create"), { id: "create", class: "primary" })));
  }, { id: "new-meeting-dialog" });
}
