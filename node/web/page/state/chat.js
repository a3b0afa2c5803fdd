// @ts-check
// The chat: its messages, and what is unread. composer.js has what the user is writing, and transfers.js the files.
import { readAttachment } from "../client/attachment.js";
import { write } from "../client/chat.js";
import { t } from "../i18n.js";
import { emit, isDue } from "./effects.js";
import { isUnchecked } from "./encryption.js";
import { marksOf } from "./names.js";
import { announce, cue, notify, withdraw } from "./notices.js";

/** @import { CallState } from "./call.js" */

/**
 * @typedef {object} Incoming
 * @property {string} id
 * @property {string} from an identity
 * @property {string} text
 * @property {boolean} [edited]
 * @property {string} [file] describes an attachment
 * @property {number} [readers] how many a private message has, and otherwise 0
 * @property {boolean} [toHosts] the sender's claim
 * @property {import("../client/encryption/members.js").Keyed} [author] who has signed it, in an encrypted meeting
 *
 * @typedef {object} Privacy who has a private message
 * @property {boolean} hosts it is for the hosts and co-hosts
 * @property {{identity: string, name: string, key?: string}[]} to the readers of the user's own message
 * @property {number} others the further readers of a received one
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
 * @property {"uploading" | "pending" | "sent" | "failed" | ""} delivery "" unless it is the user's
 * @property {Privacy} [privacy] absent for a message to everyone
 * @property {import("../client/attachment.js").Attachment} [file]
 *
 * @typedef {object} Chat
 * @property {Message[]} messages the oldest first
 * @property {string[]} unread keys
 * @property {ReadonlySet<string>} deleted keys; a copy from the history can arrive later
 * @property {{message: Incoming, timeout: number}[]} unattributed messages whose sender is not in the roster yet
 * @property {number} unnumbered counts the messages without an ID
 * @property {string} draft
 * @property {File | null} attachment of the draft
 * @property {number | null} fileLimit in bytes: 0 if the user cannot send files, and null if they cannot get any either
 * @property {ReadonlyMap<string, import("./transfers.js").Transfer>} transfers by the key of their message
 * @property {ReadonlyMap<string, number>} fetched how often each file has been downloaded for a preview, by its ID
 */

/** Older messages leave the page. */
const MESSAGE_LIMIT = 500;
/** In characters: how much of a message a notice shows. */
const EXCERPT_LENGTH = 80;
/** In ms. A message can overtake the update that names its sender. */
const SENDER_TIMEOUT = 1000;

/** @returns {Chat} */
export const initialChat = () => ({
  messages: [], unread: [], deleted: new Set(), unattributed: [], unnumbered: 0, draft: "", attachment: null,
  fileLimit: null, transfers: new Map(), fetched: new Map(),
});

/** @param {{id: string, from: string}} message */
export const keyOf = ({ id, from }) => `${from}/${id}`;

/** @param {Message} message */
export const isUnderway = ({ delivery }) => delivery === "uploading" || delivery === "pending";

/** @param {string} key of a message, whose notice goes when it is deleted */
const topicOf = (key) => `chat/${key}`;

/**
 * @param {CallState} state
 * @param {string} key
 * @param {Partial<Message>} changes
 */
export function amendMessage({ chat }, key, changes) {
  chat.messages = chat.messages.map((message) => (message.key === key ? { ...message, ...changes } : message));
}

/**
 * Has one of the user's messages delivered, to the readers that it was written for.
 * @param {CallState} state
 * @param {Message} message
 */
export function deliver(state, { id, text, file, privacy }) {
  const outgoing = {
    id, text, ...file && { file: JSON.stringify(file) }, ...privacy && { to: privacy.to, toHosts: privacy.hosts },
  };
  if (state.room.keys) emit(state, { type: "deliverSealed", message: outgoing });
  else emit(state, { type: "deliver", id, packets: write(outgoing, state.serverTime) });
}

/**
 * A node accepts a private message even if its readers have just left.
 * @param {CallState} state
 * @param {import("../client/outbox.js").Receipt} receipt for one of the user's messages
 */
export function settleMessage(state, { id, delivered }) {
  const { chat, room } = state, message = chat.messages.find((other) => other.mine && other.id === id);
  if (!message) return;
  const sent = delivered && (message.privacy?.to.some(({ identity }) => room.participants.has(identity)) ?? true);
  amendMessage(state, message.key, { delivery: sent ? "sent" : "failed" });
  if (!sent && message.privacy) notify(state, t("privateNotSent"), { important: true });
}

/**
 * Adds a message from the room.
 * @param {CallState} state
 * @param {Incoming} message
 */
export function receiveMessage(state, message) {
  const { chat, room } = state;
  if (room.participants.has(message.from) || !message.from) return show(state, message);
  chat.unattributed = [...chat.unattributed, { message, timeout: state.now + SENDER_TIMEOUT }].slice(-MESSAGE_LIMIT);
}

/**
 * @param {CallState} state
 * @param {Incoming} incoming
 */
function show(state, { id, from, text, edited = false, file, readers = 0, toHosts = false, author }) {
  const { chat, room, panel } = state, sender = room.participants.get(from), mine = from === room.self.identity;
  if (!id) chat.unnumbered += 1;
  const key = id ? keyOf({ id, from }) : String(chat.unnumbered), known = chat.messages.find((m) => m.key === key);
  // A private edit would show a host another text than everyone else reads.
  if (chat.deleted.has(key) || (known && (!edited || (readers && !known.privacy)))) return;
  const privacy = readers ? { hosts: toHosts && room.self.role !== "", to: [], others: readers - 1 } : known?.privacy;
  if (known) {
    amendMessage(state, key, { text, edited });
  } else {
    const name = author?.name ?? sender?.shortName ?? from;
    const marks = [sender && marksOf(sender), author && isUnchecked(state.keys, author) && t("keyNotChecked")]
      .filter(Boolean).join(" · ");
    insert(state, {
      key, id, from, name, marks, text, timestamp: state.serverTime, edited, mine, delivery: "", privacy,
      file: readAttachment(file),
    });
  }
  if (mine) return;
  const name = author?.name ?? sender?.name ?? from, topic = topicOf(key);
  if (panel !== "chat" || state.window.hidden) cue(state, "message");
  if (panel === "chat") announce(state, t(privacy ? "saidPrivately" : "said", { name, text }), { topic, polite: true });
  // The screen may be shared, or projected in a room.
  else if (privacy) notify(state, t("privateReceived", { name }), { topic, important: true });
  else notify(state, t("said", { name, text: text.slice(0, EXCERPT_LENGTH) }), { topic });
}

/**
 * @param {CallState} state
 * @param {Message} message
 * @param {number} [position] by default the end
 */
export function insert({ chat, panel }, message, position = chat.messages.length) {
  const { messages, unread } = chat;
  const all = [...messages.slice(0, position), message, ...messages.slice(position)];
  const oldest = all.length > MESSAGE_LIMIT ? all.find((other) => !isUnderway(other)) : undefined;
  chat.messages = all.filter((other) => other !== oldest);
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
  for (const { id, identity: from, name = from, role, text = "", file, sent_ms: timestamp } of messages) {
    const key = keyOf({ id, from });
    if (known.has(key) || chat.deleted.has(key) || !text.trim()) continue;
    known.add(key);
    const sender = room.participants.get(from), mine = userOf(from) === userOf(room.self.identity);
    const later = chat.messages.findIndex((message) => message.timestamp > timestamp);
    insert(state, {
      key, id, from, name: sender?.shortName ?? name, marks: marksOf(sender ?? { role }), text, timestamp, mine,
      edited: false, delivery: mine ? "sent" : "", file: readAttachment(file),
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
 * Empties the chat for another room. The draft stays, and downloads continue.
 * @param {CallState} state
 */
export function clearChat(state) {
  const { messages, draft, attachment, fileLimit, transfers, fetched } = state.chat;
  const unsent = messages.some(({ delivery }) => delivery !== "" && delivery !== "sent");
  if (unsent) notify(state, t("chatLeftBehind"), { important: true });
  state.chat = { ...initialChat(), draft, attachment, fileLimit, transfers, fetched };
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
