// @ts-check
// The chats of the groups that the user has left, above that of their room.
import { t } from "../../../../web/page/i18n.js";
import { h, memo } from "../../../../web/page/ui/elements.js";
import { messageView, saveChat } from "../../../../web/page/ui/extension.js";
import { box, button, hint } from "../../../../web/page/ui/widgets.js";

/** @param {import("../../state/groups/groups.js").Groups} groups */
export function keptChats(groups) {
  const { debrief } = groups, call = /** @type {import("../../../../web/page/extension.js").Call} */ (groups.call);
  return memo("debrief", [debrief.state, call.state.room.name, call.state.chat.transfers], () =>
    h("div", { id: "debrief" }, debrief.chats.map(({ room, title, messages }) => h("details", { key: room },
      h("summary", {}, t("groupsKeptChat", { name: title, n: messages.length })),
      hint(t("groupsKeptChatHint")),
      box("kept", messages.map((message) => messageView(call, message))),
      button(t("saveChat"), { class: "small", icon: "download" }, () => saveChat(title, messages))))));
}
