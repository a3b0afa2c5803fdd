// @ts-check
// What an end-to-end encrypted meeting adds to the call: the security code, the marks of who has the key, and warnings.
import { t } from "../../i18n.js";
import { confirmCode } from "../../state/encryption.js";
import { openDialog } from "../dialogs.js";
import { h } from "../elements.js";
import { box, button, heading, hint, icon, toolButton } from "../widgets.js";

/** @import { Call } from "../../call.js" */
/** @import { Keyed } from "../../client/encryption/status.js" */
/** @import { CallState } from "../../state/call.js" */

/**
 * @param {Readonly<CallState>} state
 * @returns {import("./header.js").Indicator}
 */
export const encryptionIndicator = ({ room: { keys } }) => ({
  id: "encrypted", symbol: "padlock", label: t("encryptedShort"),
  sentence: keys ? `${t(keys.postQuantum ? "encryptedPostQuantum" : "encryptedCall")} ${t("serverSees")}` : "",
});

/**
 * @param {Call} call
 * @returns {import("./cards.js").Card}
 */
export function keysCard(call) {
  const { text, level, check } = call.state.keys.warning, label = t("codeCheck");
  return {
    id: "keys-warning", text, level, live: { role: "alert" },
    controls: check && h("button", {
      id: "keys-check", type: "button", class: "primary", "data-focus-fallback": "more", onclick: () => openCode(call),
    }, label),
  };
}

/** @param {Call} call */
export const codeToggle = (call) => call.state.room.keys &&
  toolButton("padlock", t("securityCode"), { id: "code-open", onclick: () => openCode(call) });

/**
 * Labels a part of the screen whose content passes through the server.
 * @param {Readonly<CallState>} state
 * @param {string} key of the text
 */
export const clearNotice = ({ room }, key) => room.keys && hint(t(key), { class: "hint not-encrypted" });

/**
 * @param {Readonly<CallState>} state
 * @param {string} identity of a participant
 * @returns {"" | "keyHolder" | "hasKey" | "lacksKey" | "keyNotChecked"} the key of a text
 */
export function keyMarkOf({ room, keys }, identity) {
  if (!room.keys) return "";
  if (keys.keyless.has(identity)) return "lacksKey";
  const isUnchecked = (/** @type {Keyed} */ member) => member.identity === identity && keys.unchecked.has(member.key);
  if (keys.unchecked.size && room.keys.members.some(isUnchecked)) return "keyNotChecked";
  return room.keys.members[0]?.identity === identity ? "keyHolder" : "hasKey";
}

/**
 * The top of the participant list, with those who have the key although the node does not list them.
 * @param {Call} call
 */
export function keysSection(call) {
  const unlisted = [...call.state.keys.unlisted.values()];
  return call.state.room.keys && box("stack tight keys",
    button(t("securityCode"), { id: "people-code", class: "small", icon: "padlock" }, () => openCode(call)),
    h("ul", { id: "people-unlisted", role: "list", hidden: !unlisted.length }, unlisted.map(({ identity, name }) =>
      h("li", { key: identity }, h("span", { class: "keyed missing" }, icon("warning")),
        h("p", {}, h("bdi", {}, name), " ", h("span", { class: "hint" }, t("keyOnly")))))));
}

/** @param {Call} call */
function openCode(call) {
  const compared = call.state.room.keys?.members ?? [];
  const dialog = openDialog(t("securityCode"), ({ close }) => [
    codeView(call.state),
    box("row end",
      button(t("close"), { id: "code-close" }, close),
      call.state.room.keys?.code && button(t("codeConfirm"), { id: "code-confirm", class: "primary" }, () => {
        call.update(confirmCode, compared);
        close();
      })),
  ], { id: "code-dialog" });
  call.signal.addEventListener("abort", dialog.close, { signal: dialog.signal });
}

/** @param {Readonly<CallState>} state */
function codeView({ room: { keys }, keys: { unchecked } }) {
  if (!keys?.code) return h("p", { role: "status" }, t("codePending"));
  const { code, members, former, formerTruncated, postQuantum } = keys, [holder] = members;
  /** @type {(member: Keyed, i: number) => import("../elements.js").Child} */
  const entry = ({ key, name }, i) =>
    [i > 0 && ", ", h("bdi", {}, name), unchecked.has(key) && h("strong", {}, ` (${t("keyNotChecked")})`)];
  /** @type {(title: string, id: string, people: Keyed[], more?: boolean) => import("../elements.js").Child} */
  const names = (title, id, people, more) => people.length > 0
    && [heading("h3", t(title, { n: people.length })), h("p", { id }, people.map(entry), more && "…")];
  return box("stack",
    h("p", {}, keys.holding ? t("codeReadFirst") : t("codeListen", { name: holder.name })),
    h("p", { id: "code", role: "status" }, code.match(/\d{5}/g)?.map((group) => [h("span", {}, group), " "])),
    h("p", {}, t("codeCheckNames")),
    box("stack tight",
      names("keyMembers", "code-members", members), names("keyFormer", "code-former", former, formerTruncated)),
    hint(`${t(postQuantum ? "codePostQuantum" : "codeClassical")} ${t("serverSees")} ${t("codeLimits")}`));
}
