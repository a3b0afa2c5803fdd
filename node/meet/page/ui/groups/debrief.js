// @ts-check
// The chats of the groups that the user has left, above that of their room.
import { t } from "../../../../web/page/i18n.js";
import { h, memo } from "../../../../web/page/ui/elements.js";
import { messageView, saveChat } from "../../../../web/page/ui/extension.js";
import { box, button, hint } from "../../../../web/page/ui/widgets.js";
import { keptChatsOf } from "../../state/groups/debrief.js";

/** @param {import("../call/handles.js").Groups} groups */
export function keptChats(groups) {
  const { state } = groups.loop, call = /** @type {import("../../../../web/page/extension.js").Call} */ (groups.call);
  return memo("debrief", [state.debrief.chats, state.call.room.name, call.state.chat.transfers], () =>
    h("div", { id: "debrief" }, keptChatsOf(state).map(({ room, title, messages }) => h("details", { key: room },
      h("summary", {}, t("groupsKeptChat", { name: title, n: messages.length })),
      hint(t("groupsKeptChatHint")),
      box("kept", messages.map((message) => messageView(call, message))),
      button(t("saveChat"), { class: "small", icon: "download" }, () => saveChat(title, messages))))));
}
