// @ts-check
// The fields that several forms about a meeting share.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { box, choice, field } from "../../../web/page/ui/widgets.js";

/** @import { Controls } from "../../../web/page/ui/drafts.js" */

/** In characters, as on the server. */
const TITLE_LIMIT = 100;

/** @param {Controls} controls */
export const titleField = (controls) => field(t("meetingTitle"),
  h("input", { id: "meeting-title", maxlength: TITLE_LIMIT, autocomplete: "off", ...controls.text("title") }));

/**
 * @param {Controls} controls
 * @param {import("../client/api.js").Session} session
 */
export function accessField(controls, session) {
  const modes = session.provider ? ["colleagues", "waiting_room", "signed_in", "link"] : ["waiting_room", "link"];
  return h("fieldset", {}, h("legend", {}, t("whoCanJoin")), box("choices", modes.map((value) =>
    choice({ type: "radio", ...controls.radio("access", value) }, t(`access_${value}`), t(`access_${value}_hint`)))));
}

/**
 * @param {string} label a key of the texts, which also have it with the suffix "Hint"
 * @param {import("../../../web/page/ui/elements.js").Props} input
 */
export const switchField = (label, input) =>
  choice({ type: "checkbox", role: "switch", ...input }, t(label), t(`${label}Hint`));

/** The options of the menu that says who may write in the chat. */
export const chatModes = () => ["everyone", "hosts", "off"].map((value) => ({ value, label: t(`chat_${value}`) }));
