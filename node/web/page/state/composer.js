// @ts-check
// What the user is writing in the chat, and for whom. Only the user changes the recipient: if it cannot be reached, the
// draft stays, and the composer says why. The draft's audience is its room and its recipient.
import { cleanName } from "../client/attachment.js";
import { inAudience, maySendData, mayWritePrivately, personOf } from "../client/participant.js";
import { fileSize, t } from "../i18n.js";
import { insert, isUnsent, keyOf } from "./chat.js";
import { deliver, sessionOf } from "./delivery.js";
import { acceptAudience, audienceChanged, discardDraft, editFields, isChanged, valuesOf } from "./drafts.js";
import { emit } from "./effects.js";
import { privateKeyOf } from "./encryption.js";
import { marksOf } from "./names.js";
import { entryTagOf, tagged } from "./namesakes.js";
import { announce, notify } from "./notices.js";
import { openPanel } from "./panels.js";
import { onlyListens } from "./permissions.js";
import { cancelTransfer, startUpload } from "./transfers.js";

/** @import { Participant } from "../client/participant.js" */
/** @import { CallState } from "./call.js" */

/** @typedef {"everyone" | "hosts" | {identity: string, name: string}} Recipient the name outlasts the participant */
/** @typedef {{room: string, split: boolean, recipient: Recipient}} Audience split is set while others are in groups */

/** The user's messages that wait for their upload or a receipt. */
const PENDING_LIMIT = 20;
/** Those, and the ones that are unconfirmed or have failed. */
const UNSENT_LIMIT = 100;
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
 * @param {Readonly<CallState>} state
 * @returns {Audience}
 */
function audienceOf(state) {
  const { room: { name: room }, meeting } = state, recipient = recipientOf(state);
  return { room, split: recipient === "everyone" && meeting.splitRoom === room, recipient };
}

/**
 * @param {Audience} audience
 * @returns {import("./drafts.js").Form} its field "file" is the name of state.chat.attachment, which a reload loses
 */
const formOf = ({ room, split, recipient }) => ({
  key: "chat", stored: { text: "", file: "" },
  audience: JSON.stringify([room, typeof recipient === "string" ? recipient : [personOf(recipient.identity)], split]),
});

/** @param {Readonly<CallState>} state */
export const chatForm = (state) => formOf(audienceOf(state));

/** @param {Readonly<CallState>} state */
export const draftOf = (state) => /** @type {{text: string, file: string}} */ (valuesOf(state, chatForm(state)));

/**
 * @param {Readonly<CallState>} state
 * @returns {"draftOtherRoom" | "draftOtherRecipient" | "draftOtherCrowd" | ""} the key of a text that says how the
 *   draft's audience has changed
 */
export function audienceChangeOf(state) {
  const form = chatForm(state);
  if (!audienceChanged(state, form)) return "";
  const [before, now] = [state.drafts[form.key], form].map(({ audience = "" }) => JSON.parse(audience));
  if (before[0] !== now[0]) return "draftOtherRoom";
  return before[1] === "everyone" && now[1] === "everyone" ? "draftOtherCrowd" : "draftOtherRecipient";
}

/**
 * @param {CallState} state
 * @param {string} text
 */
export function editDraft(state, text) {
  editFields(state, chatForm(state), { text });
}

/**
 * It is a preference, so that a reload does not turn a private conversation into a public one.
 * @param {Readonly<CallState>} state
 * @returns {Recipient}
 */
export function recipientOf({ preferences, room }) {
  const recipient = JSON.parse(preferences.chatRecipient);
  if (typeof recipient === "string") return /** @type {Recipient} */ (recipient);
  const { identity, name } = sessionOf(room, recipient.identity) ?? recipient;
  return { identity, name };
}

/**
 * Returns the value {name} of a text about a participant.
 * @param {Readonly<CallState>} state
 * @param {{identity: string, name: string}} participant
 */
export const nameOf = (state, { identity, name }) => ({ name: tagged({ name, tag: entryTagOf(state, identity) }) });

/** @param {Readonly<CallState>} state */
export function describeDraft(state) {
  const recipient = recipientOf(state);
  return typeof recipient === "string" ? t(`messageTo_${recipient}`) : t("messageTo", nameOf(state, recipient));
}

/**
 * @param {CallState} state
 * @param {Recipient} recipient
 */
function address(state, recipient) {
  state.preferences.chatRecipient = JSON.stringify(recipient);
  announce(state, describeDraft(state), { polite: true }); // Orca can skip the new value of a closed select
}

/**
 * The user chooses in the composer, with the draft in view, so that needs no question.
 * @param {CallState} state
 * @param {Recipient} recipient
 */
export function chooseRecipient(state, recipient) {
  address(state, recipient);
  if (audienceChangeOf(state) === "draftOtherRecipient") acceptAudience(state, chatForm(state));
}

/**
 * Opens the composer for a private message.
 * @param {CallState} state
 * @param {{identity: string, name: string}} person
 */
export function writeTo(state, { identity, name }) {
  address(state, { identity, name });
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
    if (typeof key === "string") return t(key, nameOf(state, reader));
  }
  if (readers.length) return "";
  if (typeof recipient === "string") return t("noHostHere");
  return t(namesakesOfRecipient(state).length ? "recipientNamesake" : "recipientAbsent", nameOf(state, recipient));
}

/**
 * Returns those who have the name of a recipient who has left. Only the user can tell whether one is the same person.
 * @param {Readonly<CallState>} state
 */
export function namesakesOfRecipient(state) {
  const recipient = recipientOf(state), { participants, self } = state.room;
  if (typeof recipient === "string" || participants.has(recipient.identity)) return [];
  return [...participants.values()].filter((other) => other.name === recipient.name && mayWriteTo(self, other));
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
  editFields(state, chatForm(state), { file: name });
  openPanel(state, "chat");
  announce(state, t("fileAttached", { name }), { polite: true });
}

/**
 * @param {CallState} state
 * @param {File[]} files that the user has chosen, pasted or dropped
 */
export function attachFiles(state, files) {
  if (!maySendData(state.room.self)) notify(state, t("chatClosed"), { important: true });
  else if (files.length > 1 && state.chat.fileLimit) notify(state, t("oneFile"), { important: true });
  else if (files.length) attachFile(state, files[0]);
}

/** @param {CallState} state */
export function detachFile(state) {
  editFields(state, chatForm(state), { file: "" });
}

/**
 * @param {CallState} state
 * @param {boolean} on
 */
export function showDropTarget({ chat }, on) {
  chat.dropping = on;
}

/**
 * @param {Readonly<CallState>} state
 * @returns {string} why the draft cannot be sent now, or ""
 */
function obstacleOf(state) {
  const { chat, room } = state, { file } = draftOf(state), unsent = chat.messages.filter(isUnsent);
  if (!maySendData(room.self)) return t("chatForbidden");
  const problem = recipientProblem(state);
  if (problem) return problem;
  if (audienceChanged(state, chatForm(state))) return t("draftAudience");
  if (file && !chat.attachment) return t("attachAgain", { name: file });
  const pending = unsent.filter(({ delivery }) => delivery === "pending" || delivery === "uploading");
  if (pending.length >= PENDING_LIMIT) return t("chatNotSent");
  return unsent.length >= UNSENT_LIMIT ? t("chatBacklog") : "";
}

/**
 * Sends the draft. If it cannot, the draft stays.
 * @param {CallState} state
 * @param {string} id a random one
 */
export function sendDraft(state, id) {
  const { chat: { attachment }, room, serverTime: timestamp } = state, { self } = room, draft = draftOf(state);
  const text = draft.text.trim() || draft.file; // clients that know no attachments show the name
  if (!text || excessOf(text)) return; // the field says that it is too long
  const obstacle = obstacleOf(state);
  if (obstacle) return notify(state, obstacle);
  const from = self.identity, recipient = recipientOf(state);
  const to = readersOf(state)?.map(({ identity, name, confirms }) => {
    const keyed = privateKeyOf(state, { identity, name }), status = /** @type {const} */ ("awaited");
    return { ...typeof keyed === "string" ? { identity, name } : keyed, confirms, status, former: [] };
  });
  /** @type {import("./chat.js").Message} */
  const message = {
    key: keyOf({ id, from }), id, from, name: self.shortName, marks: marksOf(self), text, timestamp, edited: false,
    mine: true, delivery: "pending", privacy: to && { hosts: recipient === "hosts", to, others: 0 },
    origin: { ...audienceOf(state), fileName: draft.file },
  };
  discardDraft(state, chatForm(state));
  insert(state, message);
  if (attachment) startUpload(state, message.key, attachment);
  else deliver(state, message);
}

/**
 * Removes one of the user's failed messages from this page.
 * @param {CallState} state
 * @param {string} key
 */
export function discardMessage({ chat }, key) {
  chat.messages = chat.messages.filter((message) => message.key !== key || message.delivery !== "failed");
}

/**
 * Turns a failed message into the draft again, with the audience that it was written for.
 * @param {CallState} state
 * @param {string} key
 */
export function reviseMessage(state, key) {
  const { chat } = state, { text, origin, delivery } = chat.messages.find((message) => message.key === key) ?? {};
  if (!origin || delivery !== "failed") return;
  if (isChanged(state, chatForm(state))) return notify(state, t("draftInTheWay"), { important: true });
  const { recipient, fileName } = origin, content = chat.transfers.get(key)?.content;
  discardMessage(state, key);
  address(state, recipient);
  editFields(state, formOf(origin), { text: text === fileName ? "" : text, file: fileName });
  chat.attachment = content instanceof File ? content : null;
  openPanel(state, "chat");
}

/**
 * A cancelled upload takes its message along, whose text returns to an empty composer with the same audience.
 * @param {CallState} state
 * @param {string} key
 */
export function cancelUpload(state, key) {
  const { chat } = state, { text = "", origin, delivery } = chat.messages.find((message) => message.key === key) ?? {};
  if (!origin || delivery !== "uploading") return;
  cancelTransfer(state, key);
  chat.messages = chat.messages.filter((message) => message.key !== key);
  const form = chatForm(state), fits = formOf(origin).audience === form.audience;
  if (fits && text !== origin.fileName && !isChanged(state, form)) editDraft(state, text);
}

/** @param {CallState} state */
export function reconcileComposer(state) {
  const { chat, room } = state;
  if (chat.attachment && !draftOf(state).file) chat.attachment = null;
  if (!room.short || inAudience(room.self)) return;
  // A short roster can lack a reader.
  const needsReader = recipientOf(state) !== "everyone" || chat.retractions.length
    || chat.messages.some(({ retry }) => retry);
  if (needsReader) emit(state, { type: "listAll" });
}
