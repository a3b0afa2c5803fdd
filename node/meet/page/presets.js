// @ts-check
// The controls with which each meeting on a link starts.
import { element } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { box, button, choice, field, heading } from "./widgets.js";

/** @import { Meeting } from "./api.js" */

/** Each switch's field, and the key of its label. */
const SWITCHES = /** @type {const} */ ([["webinar", "webinar"], ["screen_share", "screenForAll"],
  ["chat_history", "chatHistory"]]);

/**
 * @param {string} name
 * @param {string} label
 * @param {boolean} checked
 */
export const presetSwitch = (name, label, checked) =>
  choice(element("input", { type: "checkbox", role: "switch", name, checked }), t(label), t(`${label}Hint`));

/** @param {string} [mode] */
export const chatModes = (mode = "everyone") =>
  ["everyone", "hosts", "off"].map((value) => new Option(t(`chat_${value}`), value, false, value === mode));

/**
 * @param {import("./main.js").MeetingContext} context
 * @param {(body: object) => Promise<void>} save
 */
export function presetsCard({ shell, meeting }, save) {
  /** @param {Record<string, unknown>} fields */
  const submit = (fields) => save({ ...fields,
    ...Object.fromEntries(SWITCHES.map(([name]) => [name, name in fields])) });
  return box("card stack", heading("h2", t("presets")), shell.feedback.form(submit,
    ...SWITCHES.map(([name, label]) => presetSwitch(name, label, Boolean(meeting[name]))),
    field(t("chatMode"), element("select", { id: "preset-chat", name: "chat" }, ...chatModes(meeting.chat))),
    box("row", button(t("save"), { id: "save-presets", className: "tonal" }))));
}
