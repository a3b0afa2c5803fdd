// @ts-check
// The part of the settings that says who hosts a meeting.
import { t } from "../../../web/page/i18n.js";
import { confirmed } from "../../../web/page/ui/dialogs.js";
import { h } from "../../../web/page/ui/elements.js";
import {
  actionButton, actionForm, box, feedbackArea, field, heading, hint, submitButton,
} from "../../../web/page/ui/widgets.js";

/** @import { Settings } from "../state/settings.js" */

/** @param {Settings} settings */
export function organisersCard(settings) {
  const { hosts, owns } = settings.state.meeting, feedback = settings.organiserFeedback;
  return hosts && box("card stack wide", heading("h2", t("organisers")), hint(t("organisersHint")),
    h("ul", { id: "organisers", class: "stack tight", role: "list" },
      hosts.map((host, i) => organiserRow(settings, host, i === 0))),
    owns && actionForm(feedback, "add-organiser", (fields) => settings.addOrganiser(fields),
      field(t("organiserAddress"),
        // A new key empties the field once the organiser is in the list.
        h("input", {
          id: "organiser", key: hosts.length, name: "email", inputmode: "email", required: true, autocomplete: "off",
        }),
        submitButton(feedback, t("add"), { id: "add-organiser", class: "tonal" }))),
    feedbackArea(feedback));
}

/**
 * @param {Settings} settings
 * @param {import("../client/api.js").Host} host
 * @param {boolean} isOwner
 */
function organiserRow(settings, host, isOwner) {
  const { owns, user } = settings.state.meeting, name = host.name || t("unnamed");
  /** @type {(label: string, run: () => Promise<void>) => import("../../../web/page/ui/elements.js").View} */
  const action = (label, run) => actionButton(settings.organiserFeedback, t(label), {
    key: `${label} ${host.id}`, class: `${label} plain small`, "aria-label": t("actionOn", { action: t(label), name }),
  }, run);
  async function handOver() {
    const agreed = await confirmed(t("handOverQuestion", { name }), t("handOverConsequence"), t("handOver"));
    if (agreed) await settings.handOver(host);
  }
  return h("li", { key: host.id, class: "row spread" },
    box("lines", h("strong", {}, name),
      hint([t(isOwner ? "owner" : "organiser"), host.email].filter(Boolean).join(" · "))),
    box("row", !isOwner && [
      owns && action("handOver", handOver),
      (owns || host.id === user) && action("removeOrganiser", () => settings.removeOrganiser(host)),
    ]));
}
