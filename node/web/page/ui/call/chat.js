// @ts-check
// The chat panel and its button.
import { maySendData } from "../../client/participant.js";
import { clock, t } from "../../i18n.js";
import { editDraft, excessOf, sendDraft } from "../../state/chat.js";
import { h, memo } from "../elements.js";
import { focus } from "../render.js";
import { parts } from "../weblinks.js";
import { hint, iconButton } from "../widgets.js";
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
  const { chat: { messages }, room: { self }, panel } = call.state, open = panel === "chat";
  const moderates = Boolean(self.role && call.extension.deleteMessage);
  return sidePanel(call, { id: "chat", closeLabel: t("closeChat") },
    above,
    hint(t("chatEmpty"), { id: "chat-empty", hidden: messages.length > 0 }),
    // state/chat.js announces each message, together with its sender.
    memo("messages", [messages, open, moderates], () => h("div", {
      id: "messages", "aria-live": "off", "aria-labelledby": "chat-title", "data-focus-fallback": "messages",
      ...logProps(open, messages.findLast(({ mine }) => mine)?.key),
    }, messages.map((message) =>
      memo(message.key, [message, moderates], () => messageView(message, moderates ? call : undefined))))),
    composer(call));
}

/**
 * @param {Message} message
 * @param {Call} [call] if the user may delete messages
 */
export function messageView({ id, from, name, marks, text, timestamp, edited, mine, delivery }, call) {
  const date = new Date(timestamp), deletable = call && from !== "";
  const remove = () => call?.attempt(() => call.extension.deleteMessage?.({ id, identity: from }));
  return h("div", { class: [mine && "mine", !from && "announcement"], "data-delivery": delivery || null },
    h("p", { class: "from" },
      h("bdi", {}, mine ? t("you", { name }) : name), " ", h("span", { class: "mark" }, marks), " ",
      h("time", { datetime: date.toISOString() }, clock(date)), edited && ` (${t("edited")})`,
      deletable && iconButton("trash", t("deleteMessageOf", { name }), { title: t("deleteMessage"), onclick: remove }),
      delivery && delivery !== "sent"
        && h("span", { class: "delivery" }, t(delivery === "pending" ? "chatPending" : "chatForbidden"))),
    h("p", { class: "body", dir: "auto" }, textWithLinks(text)));
}

/**
 * A link opens in a new tab, without the URL of the meeting as its referrer.
 * @param {string} text
 */
export const textWithLinks = (text) => parts(text).map(({ text: words, href }) => (href
  ? h("a", { href, target: "_blank", rel: "noopener noreferrer" }, words,
    h("span", { class: "quiet" }, ` ${t("newTab")}`))
  : words));

/**
 * The field stays in place while the user may not write, with their draft and the focus.
 * @param {Call} call
 */
function composer(call) {
  const { chat: { draft }, room: { self } } = call.state, allowed = maySendData(self), n = excessOf(draft.trim());
  /** @param {Event} event */
  const submit = (event) => {
    event.preventDefault();
    call.update(sendDraft, crypto.getRandomValues(new Uint32Array(3)).join("-"));
    focus("text");
  };
  return [
    hint(t("chatClosed"), { id: "chat-closed", hidden: allowed }),
    hint(n ? t("chatTooLong", { n }) : "", { id: "chat-too-long", role: "alert" }),
    h("form", { id: "say", onsubmit: submit },
      h("label", { for: "text", class: "quiet" }, t("message")),
      h("textarea", {
        id: "text", rows: 2, dir: "auto", placeholder: t("message"), value: draft, readonly: !allowed,
        "aria-invalid": n > 0 || null, oninput: ({ target }) => call.update(editDraft, target.value),
        onkeydown: (event) => event.key === "Enter" && !event.shiftKey && !event.isComposing && submit(event),
      }),
      h("button", { id: "send", type: "submit", class: "primary", "aria-disabled": !allowed }, t("send"))),
  ];
}
