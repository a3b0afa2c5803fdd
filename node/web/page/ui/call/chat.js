// @ts-check
// The chat panel and its button.
import { cleanName } from "../../client/attachment.js";
import { clock, t } from "../../i18n.js";
import { chatAsText, describePrivacy } from "../../state/chattext.js";
import { recipientProblem, writeTo } from "../../state/composer.js";
import { saveFile } from "../download.js";
import { h, memo } from "../elements.js";
import { parts } from "../weblinks.js";
import { hint, icon, iconButton } from "../widgets.js";
import { fileView } from "./chatfile.js";
import { composer, dropProps } from "./composer.js";
import { logProps, panelToggle, sidePanel } from "./panel.js";

/** @import { Call } from "../../call.js" */
/** @import { Message } from "../../state/chat.js" */

/** @param {Call} call */
export function chatToggle(call) {
  const n = call.state.chat.unread.length;
  return panelToggle(call, { id: "chat", symbol: "chat", label: t("showChat") },
    { "aria-label": n ? t("unreadChat", { n }) : null }, " ", h("b", { id: "chat-count" }, n > 0 && n));
}

/**
 * @param {Call} call
 * @param {import("./screen.js").CallParts} parts
 */
export function chatPanel(call, { chat: above }) {
  const { chat: { messages, transfers }, room: { self }, panel, meeting } = call.state, open = panel === "chat";
  const moderates = Boolean(self.role && call.extension.deleteMessage);
  // These change the composer's height, after which the log must scroll to its end again.
  const below = [call.state.chat.attachment, call.state.preferences.chatRecipient, recipientProblem(call.state)];
  const tools = messages.length > 0 && iconButton("download", t("saveChat"), {
    id: "chat-save", title: t("saveChat"), onclick: () => saveChat(meeting.title, messages),
  });
  return sidePanel(call, { id: "chat", closeLabel: t("closeChat"), tools, props: dropProps(call) },
    above,
    hint(t("chatEmpty"), { id: "chat-empty", hidden: messages.length > 0 }),
    // state/chat.js announces each message, together with its sender.
    memo("messages", [messages, transfers, open, moderates, ...below], () => h("div", {
      id: "messages", "aria-live": "off", "aria-labelledby": "chat-title", "data-focus-fallback": "messages",
      ...logProps(open, messages.findLast(({ mine }) => mine)?.key),
    }, messages.map((message) => memo(message.key, [message, transfers.get(message.key), moderates],
      () => messageView(call, message, moderates))))),
    composer(call));
}

/**
 * @param {string} name of the meeting or the group
 * @param {Message[]} messages
 */
export function saveChat(name, messages) {
  const title = `${t("chatTitle")} – ${name}`;
  saveFile({ name: `${title}.txt`, content: new Blob([chatAsText(title, messages)], { type: "text/plain" }) });
}

/**
 * @param {Call} call
 * @param {Message} message
 * @param {boolean} [moderates] the user may delete messages to everyone
 */
export function messageView(call, message, moderates) {
  const { key, id, from, name, marks, text, timestamp, edited, mine, delivery, privacy, file } = message;
  const date = new Date(timestamp), deletable = moderates && from !== "" && !privacy && delivery !== "uploading";
  const remove = () => call.attempt(() => call.extension.deleteMessage?.({ id, identity: from }, file?.id));
  const source = call.state.chat.transfers.get(key)?.source, fileName = source ? cleanName(source.name) : file?.name;
  const state = { pending: "chatPending", failed: privacy ? "privateNotSent" : "chatForbidden" };
  return h("div", {
    class: [mine && "mine", !from && "announcement", privacy && "private"], "data-delivery": delivery || null,
  },
  h("p", { class: "from" },
    h("bdi", {}, mine ? t("you", { name }) : name), " ", h("span", { class: "mark" }, marks), " ",
    h("time", { datetime: date.toISOString() }, clock(date)), edited && ` (${t("edited")})`,
    deletable && iconButton("trash", t("deleteMessageOf", { name }), { title: t("deleteMessage"), onclick: remove }),
    (delivery === "pending" || delivery === "failed") && h("span", { class: "delivery" }, t(state[delivery]))),
  privacy && h("p", { class: "privacy" }, icon("eye-off"), describePrivacy(message)),
  text !== fileName && h("p", { class: "body", dir: "auto" }, textWithLinks(text)),
  fileView(call, message),
  privacy && !mine && from && h("button", {
    type: "button", class: "reply", "aria-label": t("actionOn", { action: t("replyPrivately"), name }),
    onclick: () => call.update(writeTo, { identity: from, name }),
  }, t("replyPrivately")));
}

/**
 * A link opens in a new tab, without the URL of the meeting as its referrer.
 * @param {string} text
 */
export const textWithLinks = (text) => parts(text).map(({ text: words, href }) => (href
  ? h("a", { href, target: "_blank", rel: "noopener noreferrer" }, words,
    h("span", { class: "quiet" }, ` ${t("newTab")}`))
  : words));
