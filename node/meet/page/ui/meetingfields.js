// @ts-check
// The fields that several forms about a meeting share.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { box, choice, field } from "../../../web/page/ui/widgets.js";

/** In characters, as on the server. */
const TITLE_LIMIT = 100;

/**
 * The fields "title" and "access".
 * @param {import("../client/api.js").Session} session
 * @param {Pick<import("../client/api.js").Meeting, "title" | "access">} meeting
 */
export function titleAndAccess(session, { title, access }) {
  const modes = session.provider ? ["colleagues", "waiting_room", "signed_in", "link"] : ["waiting_room", "link"];
  return [
    // The server tidies a title. A new key shows the result.
    field(t("meetingTitle"), h("input", {
      id: "meeting-title", key: title, name: "title", defaultValue: title, maxlength: TITLE_LIMIT, autocomplete: "off",
    })),
    h("fieldset", {}, h("legend", {}, t("whoCanJoin")), box("choices", modes.map((value) =>
      choice({ type: "radio", name: "access", value, defaultChecked: value === access },
        t(`access_${value}`), t(`access_${value}_hint`))))),
  ];
}

/**
 * @param {string} name
 * @param {string} label a key of the texts, which also have it with the suffix "Hint"
 * @param {boolean} [defaultChecked]
 */
export const switchField = (name, label, defaultChecked) =>
  choice({ type: "checkbox", role: "switch", name, defaultChecked }, t(label), t(`${label}Hint`));

/** The options of the menu that says who may write in the chat. */
export const chatModes = () => ["everyone", "hosts", "off"].map((value) => ({ value, label: t(`chat_${value}`) }));
