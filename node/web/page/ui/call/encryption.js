// @ts-check
// What an end-to-end encrypted meeting adds to the call: the security code, the marks of who has the key, and warnings.
import { t } from "../../i18n.js";
import { confirmCode, isUnchecked } from "../../state/encryption.js";
import { decideOnKeys } from "../../state/keydecisions.js";
import { namesOf } from "../../state/keywarnings.js";
import { openDialog } from "../dialogs.js";
import { h } from "../elements.js";
import { draw } from "../render.js";
import { box, button, heading, hint, icon, toolButton } from "../widgets.js";

/** @import { Call } from "../../call.js" */
/** @import { Keyed } from "../../client/encryption/members.js" */
/** @import { Status } from "../../client/encryption/status.js" */
/** @import { CallState } from "../../state/call.js" */

/**
 * @param {Readonly<CallState>} state
 * @returns {import("./header.js").Indicator}
 */
export function encryptionIndicator({ room: { keys }, keys: { checked, unchecked, departed } }) {
  const compared = checked.size > 0 && unchecked.size === 0;
  const sentences = keys && [
    t(keys.postQuantum ? "encryptedPostQuantum" : "encryptedCall"), t(compared ? "codeCompared" : "codeNotCompared"),
    departed.size > 0 && t("keyDeparted", { names: namesOf([...departed.values()]) }), keys.locked && t("keyLocked"),
    t("serverSees"),
  ];
  return {
    id: "encrypted", symbol: "padlock", label: t("encryptedShort"), sentence: sentences?.filter(Boolean).join(" ") ?? "",
    controls: (call) => button(t("securityCode"), { id: "status-code", class: "small" }, () => openCode(call)),
  };
}

/**
 * @param {Call} call
 * @returns {import("./cards.js").Card}
 */
export function keysCard(call) {
  const { text, level, check, admit } = call.state.keys.warning, common = { "data-focus-fallback": "more" };
  return {
    id: "keys-warning", text, level, live: { role: "alert" },
    controls: [
      admit.length > 0 && button(t("keyAdmit"),
        { ...common, id: "keys-admit", class: "primary", "data-subject": admit.map(({ key }) => key).join() },
        () => call.update(decideOnKeys, { kind: "admit", keys: admit })),
      check && button(t("codeCheck"), { ...common, id: "keys-check", class: "primary" }, () => openCode(call)),
    ],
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
  const unchecked = (/** @type {Keyed} */ member) => member.identity === identity && isUnchecked(keys, member);
  if (keys.unchecked.size && room.keys.members.some(unchecked)) return "keyNotChecked";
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

/**
 * The dialog keeps the code and its list until the user asks for new ones, so that they confirm what they have read.
 * @param {Call} call
 */
function openCode(call) {
  /** @type {Status | undefined} */
  let shown;
  function view(/** @type {import("../dialogs.js").Dialog} */ { close }) {
    const live = call.state.room.keys;
    if (!shown?.code) shown = live;
    const { code = "", covered = [] } = shown ?? {};
    return [
      code && live?.code && live.code !== code && box("row", h("p", { role: "status" }, t("codeChanged")),
        button(t("codeRenew"), { id: "code-renew", class: "small", "data-focus-fallback": "code-close" }, () => {
          shown = live;
          draw();
        })),
      shown?.code ? codeView(shown, call.state.keys) : h("p", { role: "status" }, t(live?.late ? "codeLate" : "codePending")),
      box("row end",
        button(t("close"), { id: "code-close" }, close),
        code && button(t("codeConfirm"), { id: "code-confirm", class: "primary" }, () => {
          call.update(confirmCode, covered);
          close();
        })),
    ];
  }
  const dialog = openDialog(t("securityCode"), view, { id: "code-dialog" });
  call.session.encryption?.compare(true);
  dialog.signal.addEventListener("abort", () => call.session.encryption?.compare(false));
  call.signal.addEventListener("abort", dialog.close, { signal: dialog.signal });
}

/**
 * @param {Status} status
 * @param {Readonly<CallState["keys"]>} keys
 */
function codeView({ code, covered, members, former, formerTruncated, holding, postQuantum }, keys) {
  const inCode = new Set(covered.map(({ key }) => key)), outside = (/** @type {Keyed} */ { key }) => !inCode.has(key);
  /** @type {(member: Keyed, i: number) => import("../elements.js").Child} */
  const entry = (member, i) =>
    [i > 0 && ", ", h("bdi", {}, member.name), isUnchecked(keys, member) && h("strong", {}, ` (${t("keyNotChecked")})`)];
  /** @type {(title: string, id: string, people: Keyed[], more?: boolean) => import("../elements.js").Child} */
  const names = (title, id, people, more) => people.length > 0
    && [heading("h3", t(title, { n: people.length })), h("p", { id }, people.map(entry), more && "…")];
  return box("stack",
    h("p", {}, holding ? t("codeReadFirst") : t("codeListen", { name: covered[0].name })),
    h("p", { id: "code", role: "status" }, code.match(/\d{5}/g)?.map((group) => [h("span", {}, group), " "])),
    h("p", {}, t("codeCheckNames")),
    box("stack tight", names("keyMembers", "code-members", covered),
      names("keyOutside", "code-outside", members.filter(outside)),
      names("keyFormer", "code-former", former.filter(outside), formerTruncated)),
    hint(`${t(postQuantum ? "codePostQuantum" : "codeClassical")} ${t("serverSees")} ${t("codeLimits")}`));
}
