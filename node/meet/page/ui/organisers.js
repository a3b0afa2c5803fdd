// @ts-check
// The part of the settings that says who hosts a meeting.
import { t } from "../../../web/page/i18n.js";
import { confirmed } from "../../../web/page/ui/dialogs.js";
import { bindForm } from "../../../web/page/ui/drafts.js";
import { h } from "../../../web/page/ui/elements.js";
import {
  actionButton, actionForm, box, feedbackArea, field, heading, hint, submitButton,
} from "../../../web/page/ui/widgets.js";
import { ORGANISER_FORM, addOrganiser, handOver, removeOrganiser, unsavedEntries } from "../state/settings.js";

/** @import { Feedback } from "../../../web/page/state/feedback.js" */
/** @import { Settings } from "../state/settings.js" */

/**
 * @param {Settings} settings
 * @param {Feedback} feedback its own, because the card is far down the screen
 */
export function organisersCard(settings, feedback) {
  const { hosts, owns } = settings.state.meeting;
  return hosts && box("card stack wide", heading("h2", t("organisers")), hint(t("organisersHint")),
    h("ul", { id: "organisers", class: "stack tight", role: "list" },
      hosts.map((host, i) => organiserRow(settings, feedback, host, i === 0))),
    owns && actionForm(feedback, "add-organiser", () => settings.perform(addOrganiser),
      field(t("organiserAddress"),
        h("input", {
          id: "organiser", inputmode: "email", required: true, autocomplete: "off",
          ...bindForm(settings, ORGANISER_FORM).text("email"),
        }),
        submitButton(feedback, t("add"), { id: "add-organiser", class: "tonal" }))),
    feedbackArea(feedback));
}

/**
 * @param {Settings} settings
 * @param {Feedback} feedback
 * @param {import("../client/api.js").Host} host
 * @param {boolean} isOwner
 */
function organiserRow(settings, feedback, host, isOwner) {
  const { owns, user } = settings.state.meeting, name = host.name || t("unnamed");
  /** @type {(label: string, run: () => Promise<void>) => import("../../../web/page/ui/elements.js").View} */
  const action = (label, run) => actionButton(feedback, t(label), {
    key: `${label} ${host.id}`, class: `${label} plain small`, "aria-label": t("actionOn", { action: t(label), name }),
  }, run);
  const pending = () => unsavedEntries(settings.state);
  async function askAndHandOver() {
    const agreed = await confirmed(t("handOverQuestion", { name }), t("handOverConsequence"), t("handOver"), pending);
    if (agreed) await settings.perform(handOver, host);
  }
  async function remove() {
    const losesDraft = host.id === user && pending().length > 0;
    if (losesDraft && !await confirmed(t("stepDownQuestion"), t("stepDownConsequence"), t("removeOrganiser"), pending)) return;
    await settings.perform(removeOrganiser, host);
  }
  return h("li", { key: host.id, class: "row spread" },
    box("lines", h("strong", {}, name),
      hint([t(isOwner ? "owner" : "organiser"), host.email].filter(Boolean).join(" · "))),
    box("row", !isOwner && [
      owns && action("handOver", askAndHandOver),
      (owns || host.id === user) && action("removeOrganiser", remove),
    ]));
}
