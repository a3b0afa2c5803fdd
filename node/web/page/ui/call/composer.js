// @ts-check
// The form in which the user writes a chat message. It always names those who will read it.
import { maySendData, mayWritePrivately } from "../../client/participant.js";
import { fileSize, language, t } from "../../i18n.js";
import {
  attachFiles, audienceChangeOf, chatForm, chooseRecipient, describeDraft, detachFile, excessOf, mayWriteTo, nameOf,
  namesakesOfRecipient, readersOf, recipientOf, recipientProblem, sendDraft,
} from "../../state/composer.js";
import { bindForm, draftNotice } from "../drafts.js";
import { h } from "../elements.js";
import { focus } from "../render.js";
import { box, button, hint, iconButton, select } from "../widgets.js";
import { fileLabel, imagePreview } from "./chatfile.js";

/** @import { Call } from "../../call.js" */
/** @import { Recipient } from "../../state/composer.js" */

/** In participants. In a larger meeting, a private message starts in the participant list, which has a search. */
const MENU_LIMIT = 50;
/** More of them would push the field off a phone's screen. */
const NAMESAKE_LIMIT = 3;

/**
 * The field stays in place while the user may not write, with their draft and the focus.
 * @param {Call} call
 */
export function composer(call) {
  const { state } = call, { chat: { attachment, fileLimit }, room: { self } } = state;
  const form = chatForm(state), { values: draft, text } = bindForm(call, form);
  const allowed = maySendData(self), n = excessOf(draft.text.trim()), recipient = recipientOf(state);
  const problem = allowed ? recipientProblem(state) : "";
  const names = recipient === "hosts" && readersOf(state)?.map((reader) => nameOf(state, reader).name).join(", ");
  const label = describeDraft(state), change = audienceChangeOf(state), blocked = !allowed || Boolean(problem || change);
  const audience = change && t(change, { to: labelOf(state, recipient) });
  /** @param {Event} event */
  const submit = (event) => {
    event.preventDefault();
    call.update(sendDraft, crypto.getRandomValues(new Uint32Array(3)).join("-"));
    focus("text");
  };
  return [
    hint(t("chatClosed"), { id: "chat-closed", hidden: allowed }),
    hint(n ? t("chatTooLong", { n }) : "", { id: "chat-too-long", role: "alert" }),
    h("form", { id: "say", class: [recipient !== "everyone" && "private"], onsubmit: submit },
      box("to", h("label", { for: "recipient" }, t("recipient")), recipientMenu(call, recipient),
        Boolean(fileLimit) && allowed && attachButton(call)),
      hint(names && !problem ? t("readBy", { names }) : "", { id: "readers" }),
      hint(problem, { id: "recipient-problem", role: "status" }),
      problem && namesakesOfRecipient(state).slice(0, NAMESAKE_LIMIT).map(({ identity, name }) =>
        button(t("writeInstead", nameOf(state, { identity, name })), { key: identity, class: "namesake" },
          () => call.update(chooseRecipient, { identity, name }))),
      draftNotice(call, form, { audience }),
      attachment ? attachedFile(call, attachment) : draft.file && missingFile(call, draft.file),
      h("label", { for: "text", class: "quiet" }, label),
      h("textarea", {
        id: "text", rows: 2, dir: "auto", placeholder: label, readonly: !allowed, "aria-invalid": n > 0 || null,
        ...text("text"),
        onkeydown: (event) => event.key === "Enter" && !event.shiftKey && !event.isComposing && submit(event),
        onpaste: (event) => paste(call, event),
      }),
      h("button", { id: "send", type: "submit", class: "primary", "aria-disabled": blocked }, t("send"))),
  ];
}

/** @param {Recipient} recipient */
const valueOf = (recipient) => (typeof recipient === "string" ? recipient : `person ${recipient.identity}`);

/** @type {(state: Call["state"], recipient: Recipient) => string} */
const labelOf = (state, recipient) =>
  (typeof recipient === "string" ? t(`to_${recipient}`) : t("to_person", nameOf(state, recipient)));

/**
 * It has the current recipient even if they are gone, because a select would otherwise show its first option.
 * @param {Call} call
 * @param {Recipient} current
 */
function recipientMenu(call, current) {
  const { panel, room: { self, participants, count } } = call.state;
  const others = panel === "chat" ? [...participants.values()].filter((other) => other !== self) : [];
  const people = count > MENU_LIMIT ? [] : others.filter((other) => mayWriteTo(self, other))
    .map(({ identity, name }) => ({ identity, name })).sort((a, b) => a.name.localeCompare(b.name, language));
  /** @type {Recipient[]} */
  const hosts = mayWritePrivately(self) && others.some(({ role }) => role) ? ["hosts"] : [];
  const recipients = new Map([/** @type {Recipient} */ ("everyone"), ...hosts, ...people, current]
    .map((recipient) => [valueOf(recipient), recipient]));
  return select({
    id: "recipient", value: valueOf(current), "aria-describedby": "readers recipient-problem",
    onchange: ({ target }) => call.update(chooseRecipient, recipients.get(target.value) ?? current),
  }, [...recipients].map(([value, recipient]) => ({ value, label: labelOf(call.state, recipient) })));
}

/** @param {Call} call */
function attachButton(call) {
  const label = t("attachFile", { limit: fileSize(call.state.chat.fileLimit ?? 0) });
  /** @param {{target: HTMLInputElement}} event */
  function onchange({ target }) {
    attach(call, [...target.files ?? []]);
    target.value = ""; // the user can choose the same file again
  }
  return [
    iconButton("attach", label, {
      id: "attach", title: label, onclick: () => document.getElementById("attach-file")?.click(),
    }),
    h("input", { id: "attach-file", type: "file", hidden: true, onchange }),
  ];
}

/** @param {Call} call */
const detachButton = (call) => iconButton("close", t("detachFile"), {
  id: "detach", "data-focus-fallback": "text", onclick: () => call.update(detachFile),
});

/**
 * @param {Call} call
 * @param {File} file
 */
const attachedFile = (call, file) =>
  h("div", { id: "attached", key: `${file.name} ${file.size} ${file.lastModified}`, class: "file" },
    imagePreview(file, file.name), box("file-row", fileLabel(file), detachButton(call)));

/**
 * @param {Call} call
 * @param {string} name of the draft's file from before a reload
 */
const missingFile = (call, name) => h("div", { id: "attach-again", key: "missing", class: "file" },
  box("file-row", h("p", { class: "file-name file-problem" }, t("attachAgain", { name })), detachButton(call)));

/**
 * @param {Call} call
 * @param {File[]} files
 */
function attach(call, files) {
  call.update(attachFiles, files);
  focus("text");
}

/**
 * Office programs put an image of the copied text on the clipboard too. The text wins.
 * @param {Call} call
 * @param {ClipboardEvent} event
 */
function paste(call, event) {
  const data = event.clipboardData;
  if (!data?.files.length || (data.types.includes("text/html") && data.types.includes("text/plain"))) return;
  event.preventDefault();
  attach(call, [...data.files]);
}
