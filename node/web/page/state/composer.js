// @ts-check
// What the user is writing in the chat, and for whom. Only the user changes the recipient: if it cannot be reached, the
// draft stays, and the composer says why.
import { cleanName } from "../client/attachment.js";
import { inAudience, maySendData, mayWritePrivately } from "../client/participant.js";
import { fileSize, t } from "../i18n.js";
import { deliver, insert, isUnderway, keyOf } from "./chat.js";
import { emit } from "./effects.js";
import { privateKeyOf } from "./encryption.js";
import { marksOf } from "./names.js";
import { announce, notify } from "./notices.js";
import { openPanel } from "./panels.js";
import { onlyListens } from "./permissions.js";
import { startUpload } from "./transfers.js";

/** @import { Participant } from "../client/participant.js" */
/** @import { CallState } from "./call.js" */

/** @typedef {"everyone" | "hosts" | {identity: string, name: string}} Recipient the name outlasts the participant */

/** The user's messages that wait for their upload or a receipt. */
const PENDING_LIMIT = 20;
/** In characters, and in bytes. Other pages cut a message at SIZE_LIMIT. */
const LENGTH_LIMIT = 8000, SIZE_LIMIT = 16 << 10;

/**
 * Returns how many characters must go from the end of a message, or 0.
 * @param {string} text
 */
export function excessOf(text) {
  if (text.length * 3 <= SIZE_LIMIT) return 0; // a UTF-16 code unit takes at most three bytes
  const { read } = new TextEncoder().encodeInto(text.slice(0, LENGTH_LIMIT), new Uint8Array(SIZE_LIMIT));
  return [...text.slice(read)].length;
}

/**
 * @param {CallState} state
 * @param {string} draft
 */
export function editDraft({ chat }, draft) {
  chat.draft = draft;
}

/**
 * It is a preference, so that a reload does not turn a private conversation into a public one.
 * @param {Readonly<CallState>} state
 * @returns {Recipient}
 */
export function recipientOf({ preferences, room }) {
  const recipient = JSON.parse(preferences.chatRecipient);
  if (typeof recipient === "string") return /** @type {Recipient} */ (recipient);
  return { identity: recipient.identity, name: room.participants.get(recipient.identity)?.name ?? recipient.name };
}

/** @param {Recipient} recipient */
export const describeDraft = (recipient) =>
  (typeof recipient === "string" ? t(`messageTo_${recipient}`) : t("messageTo", recipient));

/**
 * @param {CallState} state
 * @param {Recipient} recipient
 */
export function chooseRecipient(state, recipient) {
  state.preferences.chatRecipient = JSON.stringify(recipient);
  announce(state, describeDraft(recipient), { polite: true }); // Orca can skip the new value of a closed select
}

/**
 * Opens the composer for a private message.
 * @param {CallState} state
 * @param {{identity: string, name: string}} person
 */
export function writeTo(state, { identity, name }) {
  chooseRecipient(state, { identity, name });
  openPanel(state, "chat");
}

/**
 * A webinar's attendees are hidden from each other, so one could not see who has written, or answer.
 * @param {Participant} self
 * @param {Participant} participant
 */
export const mayWriteTo = (self, participant) => participant.identity !== self.identity && !participant.phone
  && maySendData(self) && mayWritePrivately(self) && !(onlyListens(self) && onlyListens(participant));

/**
 * @param {Readonly<CallState>} state
 * @returns {Participant[] | null} those who would read a private draft, or null if it is for everyone
 */
export function readersOf(state) {
  const recipient = recipientOf(state), { participants, self } = state.room;
  if (recipient === "everyone") return null;
  if (recipient === "hosts") return [...participants.values()].filter((other) => other.role && other !== self);
  return [participants.get(recipient.identity) ?? []].flat();
}

/**
 * @param {Readonly<CallState>} state
 * @returns {string} why the draft's private recipient cannot be reached, or ""
 */
export function recipientProblem(state) {
  const recipient = recipientOf(state);
  if (recipient === "everyone") return "";
  if (!mayWritePrivately(state.room.self)) return t("privateOff");
  const readers = readersOf(state) ?? [];
  for (const reader of state.room.keys ? readers : []) {
    const key = privateKeyOf(state, reader);
    if (typeof key === "string") return t(key, { name: reader.name });
  }
  if (readers.length) return "";
  return typeof recipient === "string" ? t("noHostHere") : t("recipientAbsent", { name: recipient.name });
}

/**
 * Adds a file to the draft, or says why not.
 * @param {CallState} state
 * @param {File} file
 */
export function attachFile(state, file) {
  const { chat } = state, name = cleanName(file.name), limit = chat.fileLimit;
  if (!limit) return notify(state, t("filesOff"), { important: true });
  if (file.size > limit) return notify(state, t("fileTooLarge", { name, limit: fileSize(limit) }), { important: true });
  chat.attachment = file;
  announce(state, t("fileAttached", { name }), { polite: true });
}

/** @param {CallState} state */
export function detachFile({ chat }) {
  chat.attachment = null;
}

/**
 * Sends the draft. If it cannot, the draft stays.
 * @param {CallState} state
 * @param {string} id a random one
 */
export function sendDraft(state, id) {
  const { chat, room: { self }, serverTime: timestamp } = state, { attachment } = chat;
  // Clients that know no attachments show this text.
  const text = chat.draft.trim() || (attachment ? cleanName(attachment.name) : "");
  if (!text || excessOf(text)) return; // the field says that it is too long
  const pending = chat.messages.filter(isUnderway);
  const problem = maySendData(self) ? recipientProblem(state) : t("chatForbidden");
  if (problem || pending.length >= PENDING_LIMIT) return notify(state, problem || t("chatNotSent"));
  const from = self.identity, to = readersOf(state)?.map(({ identity, name }) => {
    const keyed = privateKeyOf(state, { identity, name });
    return typeof keyed === "string" ? { identity, name } : keyed;
  });
  /** @type {import("./chat.js").Message} */
  const message = {
    key: keyOf({ id, from }), id, from, name: self.shortName, marks: marksOf(self), text, timestamp, edited: false,
    mine: true, delivery: "pending", privacy: to && { hosts: recipientOf(state) === "hosts", to, others: 0 },
  };
  Object.assign(chat, { draft: "", attachment: null });
  insert(state, message);
  if (attachment) startUpload(state, message.key, attachment);
  else deliver(state, message);
}

/**
 * A short roster can lack a reader.
 * @param {CallState} state
 */
export function reconcileComposer(state) {
  const { room } = state;
  if (room.short && !inAudience(room.self) && recipientOf(state) !== "everyone") emit(state, { type: "listAll" });
}
