// @ts-check
// What hosts get in the participant list, and their alert about a recording that has stopped by itself.
import { t } from "../../../../web/page/i18n.js";
import { confirmed } from "../../../../web/page/ui/dialogs.js";
import { h, memo } from "../../../../web/page/ui/elements.js";
import { actionButton, box, button, feedbackArea, heading, hint } from "../../../../web/page/ui/widgets.js";
import { applyOffer, changesSince, lowerAll, muteAll, offersOf } from "../../state/offers.js";
import { dismissInterruption } from "../../state/outputs.js";
import { describeRestrictions, readmit } from "../../state/waitingroom.js";
import { waitingList } from "./waitingroom.js";

/** @import { Moderation } from "./handles.js" */

/**
 * The part above the participants.
 * @param {Moderation} moderation
 */
export function moderationView(moderation) {
  const { loop, feedback } = moderation, { status } = loop.state;
  return memo("moderation", [status, feedback.state], () => {
    const restrictions = describeRestrictions(status);
    return box("moderation stack tight",
      feedbackArea(feedback),
      waitingList(moderation),
      removedList(moderation),
      restrictions && hint(restrictions, { id: "restrictions" }),
      box("row fill",
        actionButton(feedback, t("muteAll"), { id: "mute-all", class: "small", icon: "mic-off" },
          () => loop.perform(muteAll)),
        actionButton(feedback, t("lowerAll"), { id: "lower-all", class: "small", icon: "hand" },
          () => loop.perform(lowerAll))));
  });
}

/** @param {Moderation} moderation */
function removedList(moderation) {
  const { removed = [] } = moderation.loop.state.status;
  return removed.length > 0 && box("removals stack tight",
    heading("h3", t("removedList")),
    h("ul", { id: "removed-list", role: "list" }, removed.map(({ id, name: given }) => {
      const name = given || t("unnamed");
      return h("li", { key: id, class: "row spread" },
        h("span", { class: "lines" }, name),
        actionButton(moderation.feedback, t("readmit"), {
          key: `readmit ${id}`, class: "readmit plain small",
          "aria-label": t("actionOn", { action: t("readmit"), name }),
        }, () => moderation.loop.perform(readmit, { id, name })));
    })));
}

/**
 * @param {Moderation["loop"]} loop
 * @param {import("../../../../web/page/client/extension.js").Participant} participant
 * @returns {import("../../../../web/page/ui/extension.js").Action[]}
 */
export const participantActions = (loop, participant) => offersOf(loop.state, participant).map((offer) => {
  const { name } = participant, danger = offer.name === "remove";
  async function run() {
    const agreed = !danger || await confirmed(t("removeQuestion", { name }), t("removeConsequence"), t("remove"),
      () => changesSince(loop.state, participant));
    if (agreed) await loop.perform(applyOffer, offer, participant);
  }
  return { label: t(offer.name), run, danger, direct: offer.route === "/floor" };
});

/**
 * @param {Moderation} moderation
 * @returns {import("../../../../web/page/ui/extension.js").Card}
 */
export const interruptionCard = (moderation) => ({
  id: "recording-interrupted", level: "act", live: { role: "alert" },
  text: moderation.loop.state.interruption && t("recordingInterrupted"),
  controls: button(t("dismiss"), { class: "small" }, () => moderation.loop.update(dismissInterruption)),
});
