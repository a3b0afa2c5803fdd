// @ts-check
// The chat: its messages, what is unread, and the user's draft.
import { write } from "../client/chat.js";
import { maySendData } from "../client/participant.js";
import { t } from "../i18n.js";
import { emit, isDue } from "./effects.js";
import { marksOf } from "./names.js";
import { announce, cue, notify, withdraw } from "./notices.js";

/** @import { CallState } from "./call.js" */

/**
 * @typedef {{id: string, from: string, text: string, edited?: boolean}} Incoming from is an identity
 *
 * @typedef {object} Message
 * @property {string} key unique in the chat, whereas each sender chooses its own IDs
 * @property {string} id
 * @property {string} from "" for an announcement
 * @property {string} name of the sender, who may have left
 * @property {string} marks the sender's roles
 * @property {string} text
 * @property {number} timestamp on the node's clock, in Unix ms
 * @property {boolean} edited
 * @property {boolean} mine
 * @property {"pending" | "sent" | "failed" | ""} delivery "" unless it is the user's
 *
 * @typedef {object} Chat
 * @property {Message[]} messages the oldest first
 * @property {string[]} unread keys
 * @property {ReadonlySet<string>} deleted keys; a copy from the history can arrive later
 * @property {{message: Incoming, timeout: number}[]} unattributed messages whose sender is not in the roster yet
 * @property {number} unnumbered counts the messages without an ID
 * @property {string} draft
 */

/** Older messages leave the page. */
const MESSAGE_LIMIT = 500;
/** The user's messages that wait for a receipt. */
const PENDING_LIMIT = 20;
/** In characters, and in bytes. Other pages cut a message at SIZE_LIMIT. */
const LENGTH_LIMIT = 8000, SIZE_LIMIT = 16 << 10;
/** In characters: how much of a message a notice shows. */
const EXCERPT_LENGTH = 80;
/** In ms. In a short roster, a message can overtake the update that names its sender. */
const SENDER_TIMEOUT = 1000;

/** @returns {Chat} */
export const initialChat = () =>
  ({ messages: [], unread: [], deleted: new Set(), unattributed: [], unnumbered: 0, draft: "" });

/** @param {{id: string, from: string}} message */
const keyOf = ({ id, from }) => `${from}/${id}`;

/** @param {string} key of a message, whose notice goes when it is deleted */
const topicOf = (key) => `chat/${key}`;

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
 * Sends the draft. If it cannot, the draft stays.
 * @param {CallState} state
 * @param {string} id a random one
 */
export function sendDraft(state, id) {
  const { chat, room: { self }, serverTime: timestamp } = state, text = chat.draft.trim();
  if (!text || excessOf(text)) return; // the field says that it is too long
  if (!maySendData(self)) return notify(state, t("chatForbidden"));
  const pending = chat.messages.filter(({ delivery }) => delivery === "pending");
  if (pending.length >= PENDING_LIMIT) return notify(state, t("chatNotSent"));
  const from = self.identity;
  chat.draft = "";
  insert(state, {
    key: keyOf({ id, from }), id, from, name: self.shortName, marks: marksOf(self), text, timestamp, edited: false,
    mine: true, delivery: "pending",
  });
  if (state.room.keys) emit(state, { type: "deliverSealed", id, text });
  else emit(state, { type: "deliver", id, packets: write(text, id, timestamp) });
}

/**
 * @param {CallState} state
 * @param {import("../client/outbox.js").Receipt} receipt for one of the user's messages
 */
export function settleMessage({ chat }, { id, delivered }) {
  chat.messages = chat.messages.map((message) => (message.mine && message.id === id
    ? { ...message, delivery: delivered ? "sent" : "failed" } : message));
}

/**
 * Adds a message from the room.
 * @param {CallState} state
 * @param {Incoming} message
 */
export function receiveMessage(state, message) {
  const { chat, room } = state;
  if (room.participants.has(message.from) || !room.short) return show(state, message);
  chat.unattributed = [...chat.unattributed, { message, timeout: state.now + SENDER_TIMEOUT }].slice(-MESSAGE_LIMIT);
}

/**
 * @param {CallState} state
 * @param {Incoming} incoming
 */
function show(state, { id, from, text, edited = false }) {
  const { chat, room, panel } = state, sender = room.participants.get(from), mine = from === room.self.identity;
  if (!id) chat.unnumbered += 1;
  const key = id ? keyOf({ id, from }) : String(chat.unnumbered), known = chat.messages.find((m) => m.key === key);
  if (chat.deleted.has(key) || (known && !edited)) return;
  if (known) {
    chat.messages = chat.messages.map((message) => (message === known ? { ...known, text, edited } : message));
  } else {
    const name = sender?.shortName ?? from, marks = sender ? marksOf(sender) : "";
    insert(state, { key, id, from, name, marks, text, timestamp: state.serverTime, edited, mine, delivery: "" });
  }
  if (mine) return;
  const name = sender?.name ?? from, topic = topicOf(key);
  if (panel !== "chat" || state.window.hidden) cue(state, "message");
  if (panel === "chat") announce(state, t("said", { name, text }), { topic, polite: true });
  else notify(state, t("said", { name, text: text.slice(0, EXCERPT_LENGTH) }), { topic });
}

/**
 * @param {CallState} state
 * @param {Message} message
 * @param {number} [position] by default the end
 */
function insert({ chat, panel }, message, position = chat.messages.length) {
  const { messages, unread } = chat;
  chat.messages = [...messages.slice(0, position), message, ...messages.slice(position)].slice(-MESSAGE_LIMIT);
  if (panel !== "chat" && !message.mine) chat.unread = [...unread, message.key].slice(-MESSAGE_LIMIT);
}

/**
 * Adds what the server has passed on from outside the room, at its time, unless the chat has it already.
 * @param {CallState} state
 * @param {Pick<Message, "id" | "name" | "marks" | "text" | "timestamp">} announcement
 */
export function addAnnouncement(state, announcement) {
  const { messages } = state.chat, key = keyOf({ id: announcement.id, from: "" });
  if (messages.some((message) => message.key === key)) return;
  const later = messages.findIndex(({ timestamp }) => timestamp > announcement.timestamp);
  const marks = state.room.keys ? `${announcement.marks} · ${t("markNotEncrypted")}` : announcement.marks;
  const message = { ...announcement, marks, key, from: "", edited: false, mine: false };
  insert(state, { ...message, delivery: "" }, later < 0 ? undefined : later);
}

/**
 * The meeting service gives each tab of a user its own identity, and a new one after they have left.
 * @param {string} identity
 */
const userOf = (identity) => identity.replace(/^(?:host|user|guest)-([a-z2-7]{16})-\w+$/, "$1");

/**
 * Adds the earlier messages that the page lacks, each at its time, without a notice.
 * @param {CallState} state
 * @param {import("../client/chathistory.js").History} history
 */
export function mergeHistory(state, { messages, deleted = [] }) {
  const { chat, room } = state;
  for (const message of deleted) removeMessage(state, message);
  const known = new Set(chat.messages.map(({ key }) => key));
  for (const { id, identity: from, name = from, role, text = "", sent_ms: timestamp } of messages) {
    const key = keyOf({ id, from });
    if (known.has(key) || chat.deleted.has(key) || !text.trim()) continue;
    known.add(key);
    const sender = room.participants.get(from), mine = userOf(from) === userOf(room.self.identity);
    const later = chat.messages.findIndex((message) => message.timestamp > timestamp);
    insert(state, {
      key, id, from, name: sender?.shortName ?? name, marks: marksOf(sender ?? { role }), text, timestamp, mine,
      edited: false, delivery: mine ? "sent" : "",
    }, later < 0 ? undefined : later);
  }
}

/**
 * Removes a message that a moderator has deleted, and its notice.
 * @param {CallState} state
 * @param {{id: string, from: string}} message
 */
export function removeMessage(state, message) {
  const { chat } = state, key = keyOf(message);
  if (chat.deleted.has(key)) return;
  chat.deleted = new Set(chat.deleted).add(key);
  chat.messages = chat.messages.filter((other) => other.key !== key);
  chat.unread = chat.unread.filter((other) => other !== key);
  withdraw(state, topicOf(key));
}

/**
 * Empties the chat for another room. The draft stays.
 * @param {CallState} state
 */
export function clearChat(state) {
  const { messages, draft } = state.chat;
  if (messages.some(({ delivery }) => delivery === "failed")) notify(state, t("chatLeftBehind"), { important: true });
  state.chat = { ...initialChat(), draft };
}

/** @param {CallState} state */
export function reconcileChat(state) {
  const { chat, room } = state;
  const ready = chat.unattributed
    .filter(({ message, timeout }) => room.participants.has(message.from) || isDue(state, timeout));
  chat.unattributed = chat.unattributed.filter((entry) => !ready.includes(entry));
  for (const { message } of ready) show(state, message);
  if (state.panel === "chat" && chat.unread.length) chat.unread = [];
}
