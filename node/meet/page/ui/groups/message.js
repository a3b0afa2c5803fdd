// @ts-check
// The field in which a host writes to all groups.
import { t } from "../../../../web/page/i18n.js";
import { bindForm, draftNotice, offerDiscard } from "../../../../web/page/ui/drafts.js";
import { h } from "../../../../web/page/ui/elements.js";
import { actionForm, box, button, field, submitButton } from "../../../../web/page/ui/widgets.js";
import { MESSAGE_LIMIT, messageForm, sendMessage, unsentMessage } from "../../state/groups/message.js";
import { randomText } from "../../state/random.js";

/** @import { Groups } from "../call/handles.js" */

/** @param {Groups} groups */
export function messageField({ loop, feedback }) {
  const form = messageForm(loop.state);
  return h("div", { "data-focus-fallback": "groups-text" },
    actionForm(feedback, "groups-send", () => loop.perform(sendMessage, randomText()),
      field(t("groupsMessage"), h("input", {
        id: "groups-text", required: true, maxlength: MESSAGE_LIMIT, autocomplete: "off", ...bindForm(loop, form).text("text"),
      }), submitButton(feedback, t("send"), { id: "groups-send", class: "small" })),
      draftNotice(loop, form, { audience: t("groupsMessageEarlier") })));
}

/**
 * Shows a message whose groups have closed, so that the host can copy it or discard it.
 * @param {Groups} groups
 */
export function strandedMessage({ loop }) {
  const text = unsentMessage(loop.state);
  return text && h("div", { id: "groups-unsent", class: "part stack tight", "data-focus-fallback": "groups-count" },
    h("strong", {}, t("groupsMessageUnsent")),
    h("p", { dir: "auto", style: { "overflow-wrap": "anywhere" } }, text),
    box("row", button(t("discard"), { class: "small", "data-draft": "discard" }, () => offerDiscard(loop, messageForm(loop.state)))));
}
