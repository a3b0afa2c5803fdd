// @ts-check
// The chat panel and its button.
import { cleanName } from "../../client/attachment.js";
import { clock, t } from "../../i18n.js";
import { abandoned, isUnderway } from "../../state/chat.js";
import { mayDelete } from "../../state/chatdeletion.js";
import { chatAsText, describeDelivery, describePrivacy } from "../../state/chattext.js";
import { chatForm, discardMessage, draftOf, recipientProblem, reviseMessage, writeTo } from "../../state/composer.js";
import { audienceChanged } from "../../state/drafts.js";
import { tagged } from "../../state/namesakes.js";
import { pendingDeletions } from "../../state/unsent.js";
import { confirmed } from "../dialogs.js";
import { saveFile } from "../download.js";
import { h, memo } from "../elements.js";
import { parts } from "../weblinks.js";
import { box, button, hint, icon, iconButton } from "../widgets.js";
import { fileView } from "./chatfile.js";
import { composer } from "./composer.js";
import { dropTarget } from "./filedrop.js";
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
  const { state } = call, { chat: { messages, transfers }, room, panel, meeting } = state, open = panel === "chat";
  const moderates = Boolean(room.self.role && call.extension.deleteMessage), deletions = pendingDeletions(state);
  // These change the composer's height, after which the log must scroll to its end again.
  const below = [
    state.chat.attachment, draftOf(state).file, state.preferences.chatRecipient, recipientProblem(state), deletions,
    audienceChanged(state, chatForm(state)),
  ];
  const tools = messages.length > 0 && iconButton("download", t("saveChat"), {
    id: "chat-save", title: t("saveChat"), onclick: () => saveChat(meeting.title, messages),
  });
  const rights = [moderates, room.name, room.self.identity];
  return [
    sidePanel(call, { id: "chat", closeLabel: t("closeChat"), tools },
      above,
      hint(t("chatEmpty"), { id: "chat-empty", hidden: messages.length > 0 }),
      // state/chat.js announces each message, together with its sender.
      memo("messages", [messages, transfers, open, ...rights, ...below], () => h("div", {
        id: "messages", "aria-live": "off", "aria-labelledby": "chat-title", "data-focus-fallback": "messages",
        ...logProps(open, messages.findLast(({ mine }) => mine)?.key),
      }, messages.map((message) => memo(message.key, [message, transfers.get(message.key), ...rights],
        () => row(call, message, { deletable: mayDelete(state, message, moderates), live: true }))))),
      hint(deletions, { id: "chat-deleting", role: "status" }),
      composer(call)),
    dropTarget(call),
  ];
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
 * Shows a message of a room that the user has left.
 * @param {Call} call
 * @param {Message} message
 */
export const messageView = (call, message) => row(call, isUnderway(message) ? abandoned(message) : message, {});

/**
 * @param {Call} call
 * @param {Message} message
 */
async function offerDeletion(call, message) {
  const room = call.state.room.name, consequence = t(message.file ? "deleteMessageFileHint" : "deleteMessageHint");
  const agreed = await confirmed(t("deleteMessageQuestion"), consequence, t("deleteMessage"));
  if (agreed) await call.deleteMessage(message, room);
}

/**
 * @param {Call} call
 * @param {Message} message
 * @param {{deletable?: boolean, live?: boolean}} options a live one is in the chat of the user's room
 */
function row(call, message, { deletable, live }) {
  const { key, from, name, tag, marks, text, timestamp, edited, mine, delivery, privacy, origin, file } = message;
  const date = new Date(timestamp), who = tagged(message), status = describeDelivery(message);
  const source = call.state.chat.transfers.get(key)?.source, fileName = source ? cleanName(source.name) : file?.name;
  const undecided = live && delivery === "failed", elsewhere = undecided && origin?.room !== call.state.room.name;
  return h("div", {
    class: [mine && "mine", !from && "announcement", privacy && "private"], "data-delivery": delivery || null,
  },
  h("p", { class: "from" },
    h("bdi", {}, mine ? t("you", { name }) : name), " ", tag && [h("span", { class: "name-tag" }, tag), " "],
    h("span", { class: "mark" }, marks), " ",
    h("time", { datetime: date.toISOString() }, clock(date)), edited && ` (${t("edited")})`,
    deletable && iconButton("trash", t("deleteMessageOf", { name: who }), {
      title: t("deleteMessage"), "aria-haspopup": "dialog", onclick: () => offerDeletion(call, message),
    }),
    delivery === "pending" && h("span", { class: "delivery" }, status)),
  privacy && h("p", { class: "privacy" }, icon("eye-off"), describePrivacy(message)),
  text !== fileName && h("p", { class: "body", dir: "auto" }, textWithLinks(text)),
  fileView(call, message),
  status && delivery !== "pending" && h("p", { class: "delivery" }, elsewhere && `${t("writtenElsewhere")} `, status),
  undecided && box("undecided",
    button(t("reviseMessage"), { class: "revise" }, () => call.update(reviseMessage, key)),
    button(t("discard"), { class: "discard" }, () => call.update(discardMessage, key))),
  privacy && !mine && from && h("button", {
    type: "button", class: "reply", "aria-label": t("actionOn", { action: t("replyPrivately"), name: who }),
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
