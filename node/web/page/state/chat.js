// @ts-check
// The chat: its messages, and what is unread. composer.js has what the user is writing, delivery.js how it reaches its
// readers, and transfers.js the files.
import { readAttachment } from "../client/attachment.js";
import { personOf } from "../client/participant.js";
import { t } from "../i18n.js";
import { queueNote } from "./chatnotes.js";
import { namesOf } from "./chattext.js";
import { isDue } from "./effects.js";
import { isUnchecked } from "./encryption.js";
import { marksOf } from "./names.js";
import { tagOf, tagged } from "./namesakes.js";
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
 * @property {boolean} [confirm] the sender waits for a confirmation. In an encrypted meeting, every private one does.
 * @property {import("../client/encryption/members.js").Keyed} [author] who has signed it, in an encrypted meeting
 *
 * @typedef {object} Privacy who has a private message
 * @property {boolean} hosts it is for the hosts and co-hosts
 * @property {import("./delivery.js").Reader[]} to the readers of the user's own message
 * @property {number} others the further readers of a received one
 *
 * @typedef {object} Message
 * @property {string} key unique in the chat, whereas each sender chooses its own IDs
 * @property {string} id
 * @property {string} from "" for an announcement
 * @property {string} name of the sender, who may have left
 * @property {string} [tag] see namesakes.js
 * @property {string} marks the sender's roles
 * @property {string} text
 * @property {number} timestamp on the node's clock, in Unix ms
 * @property {boolean} edited
 * @property {boolean} mine
 * @property {Delivery | ""} delivery "" unless it is the user's
 * @property {Origin} [origin] of one that the user has written in this tab
 * @property {import("./delivery.js").Retry} [retry] while a private one is repeated
 * @property {Privacy} [privacy] absent for a message to everyone
 * @property {import("../client/attachment.js").Attachment} [file]
 *
 * @typedef {"uploading" | "pending" | "unconfirmed" | "sent" | "forwarded" | "failed"} Delivery a private message is
 *   unconfirmed while a reader is late, and forwarded if a reader's client cannot confirm.
 *   A failed one may have arrived.
 * @typedef {import("./composer.js").Audience & {fileName: string}} Origin
 *
 * @typedef {object} Chat
 * @property {Message[]} messages the oldest first
 * @property {string[]} unread keys
 * @property {ReadonlySet<string>} deleted keys; a copy from the history can arrive later
 * @property {{message: Incoming, timeout: number}[]} unattributed messages whose sender is not in the roster yet
 * @property {number} unnumbered counts the messages without an ID
 * @property {ReadonlyMap<string, string | undefined>} confirmed the private messages that the page has shown, by key,
 *   each with its author's key in an encrypted meeting
 * @property {import("./delivery.js").Retraction[]} retractions
 * @property {import("./chatnotes.js").Queued[]} notes
 * @property {number} notedAt when the last note was sent
 * @property {boolean} dropping the user drags a file over the call
 * @property {File | null} attachment of the draft
 * @property {number | null} fileLimit in bytes: 0 if the user cannot send files, and null if they cannot get any either
 * @property {ReadonlyMap<string, import("./transfers.js").Transfer>} transfers by the key of their message
 * @property {ReadonlyMap<string, number>} fetched how often each file has been downloaded for a preview, by its ID
 */

/** Older messages leave the page. */
const MESSAGE_LIMIT = 500;
/** The deleted and the confirmed messages that are remembered, far beyond the time in which a copy can follow. */
const KEY_LIMIT = 2000;
/** In characters: how much of a message a notice shows. */
const EXCERPT_LENGTH = 80;
/** In ms. A message can overtake the update that names its sender. */
const SENDER_TIMEOUT = 1000;

/** @returns {Chat} */
export const initialChat = () => ({
  messages: [], unread: [], deleted: new Set(), unattributed: [], unnumbered: 0, confirmed: new Map(), retractions: [],
  notes: [], notedAt: -Infinity, dropping: false, attachment: null, fileLimit: null,
  transfers: new Map(), fetched: new Map(),
});

/** @param {{id: string, from: string}} message */
export const keyOf = ({ id, from }) => `${from}/${id}`;

/** @param {Message} message */
export const isUnderway = ({ delivery }) => ["uploading", "pending", "unconfirmed"].includes(delivery);

/** @param {Message} message */
export const isUnsent = (message) => isUnderway(message) || message.delivery === "failed";

/** @param {string} key of a message, whose notice goes when it is deleted */
export const topicOf = (key) => `chat/${key}`;

/**
 * @param {CallState} state
 * @param {string} key
 * @param {Partial<Message>} changes
 */
export function amendMessage({ chat }, key, changes) {
  chat.messages = chat.messages.map((message) => (message.key === key ? { ...message, ...changes } : message));
}

/**
 * Adds a message from the room.
 * @param {CallState} state
 * @param {Incoming} message
 */
export function receiveMessage(state, message) {
  const { chat, room } = state;
  if (room.participants.has(message.from) || !message.from) return accept(state, message);
  chat.unattributed = [...chat.unattributed, { message, timeout: state.now + SENDER_TIMEOUT }].slice(-MESSAGE_LIMIT);
}

/**
 * Shows a private message once, and confirms each copy of it.
 * @param {CallState} state
 * @param {Incoming} incoming
 */
function accept(state, incoming) {
  const { chat } = state, { id, from, readers, confirm, author } = incoming, key = keyOf(incoming);
  if (!id || !from || !readers || !(confirm || author)) return show(state, incoming);
  if (!chat.confirmed.has(key)) {
    if (chat.deleted.has(key) || chat.messages.some((known) => known.key === key)) return;
    show(state, incoming);
    chat.confirmed = new Map([...chat.confirmed, /** @type {const} */ ([key, author?.key])].slice(-KEY_LIMIT));
  }
  // Another key may have used the ID first, and then this message is not the one that is shown.
  if (chat.confirmed.get(key) === author?.key) queueNote(state, { identity: from, key: author?.key }, "received", id);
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
  const name = tagged({ name: author?.name ?? sender?.name ?? from, tag: tagOf(state, from) }), topic = topicOf(key);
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
  const oldest = all.length > MESSAGE_LIMIT ? all.find((other) => !isUnsent(other)) : undefined;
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
 * Adds the earlier messages that the page lacks, each at its time, without a notice.
 * @param {CallState} state
 * @param {import("../client/chathistory.js").History} history
 */
export function mergeHistory(state, { messages, deleted = [] }) {
  const { chat, room } = state;
  for (const message of deleted) removeMessage(state, message);
  if (room.keys) return; // a message in the clear could be the node's invention
  const failed =
    new Set(chat.messages.filter(({ delivery, privacy }) => delivery === "failed" && !privacy).map(({ key }) => key));
  const known = new Set(chat.messages.map(({ key }) => key));
  for (const { id, identity: from, name = from, role, text = "", file, sent_ms: timestamp } of messages) {
    const key = keyOf({ id, from });
    if (failed.has(key)) amendMessage(state, key, { delivery: "sent" }); // only its receipt was lost
    if (known.has(key) || chat.deleted.has(key) || !text.trim()) continue;
    known.add(key);
    const sender = room.participants.get(from), mine = personOf(from) === personOf(room.self.identity);
    const later = chat.messages.findIndex((message) => message.timestamp > timestamp);
    insert(state, {
      key, id, from, name: sender?.shortName ?? name, marks: marksOf(sender ?? { role }), text, timestamp, mine,
      edited: false, delivery: mine ? "sent" : "", file: readAttachment(file),
    }, later < 0 ? undefined : later);
  }
}

/**
 * Removes a message that its author or a moderator has deleted, and its notice.
 * @param {CallState} state
 * @param {{id: string, from: string}} message
 */
export function removeMessage(state, message) {
  const { chat } = state, key = keyOf(message);
  if (chat.deleted.has(key)) return;
  chat.deleted = new Set([...chat.deleted, key].slice(-KEY_LIMIT));
  chat.messages = chat.messages.filter((other) => other.key !== key);
  chat.unread = chat.unread.filter((other) => other !== key);
  withdraw(state, topicOf(key));
}

/**
 * Stops the delivery of one of the user's messages, which stays until they have decided about it.
 * @param {Message} message
 * @returns {Message}
 */
export function abandoned(message) {
  const { privacy } = message;
  const to = privacy?.to.map((reader) =>
    ({ ...reader, status: reader.status === "awaited" ? "missed" : reader.status }));
  return { ...message, delivery: "failed", retry: undefined, privacy: privacy && to && { ...privacy, to } };
}

/**
 * The file stays, for the user to send it again.
 * @param {CallState} state
 * @param {string} key of a message
 */
function stopUpload({ chat }, key) {
  const content = chat.transfers.get(key)?.source;
  if (!content) return;
  chat.transfers = new Map(chat.transfers).set(key, { status: "done", percent: 0, problem: "", save: false, content });
}

/**
 * Empties the chat for another room. Downloads continue, and the user's unsent messages stay, with their files.
 * @param {CallState} state
 */
export function clearChat(state) {
  const { messages, retractions, attachment, fileLimit, fetched } = state.chat, unsent = messages.filter(isUnsent);
  const keepers = retractions.flatMap(({ readers }) => readers);
  if (unsent.length) notify(state, t("chatLeftBehind"), { important: true });
  if (keepers.length) notify(state, t("privateNotDeleted", namesOf(keepers)), { important: true });
  for (const { key } of unsent) stopUpload(state, key);
  const { transfers } = state.chat;
  state.chat = { ...initialChat(), messages: unsent.map(abandoned), attachment, fileLimit, transfers, fetched };
}

/**
 * "Everyone" in the main room means other people once the groups have opened or closed.
 * @param {CallState} state
 * @param {string} name of the main room while groups are open, and otherwise ""
 */
export function markSplit(state, name) {
  const { chat, meeting, room } = state, concerned = (name === room.name) !== (meeting.splitRoom === room.name);
  const uploads = chat.messages.filter(({ delivery, privacy }) => concerned && delivery === "uploading" && !privacy);
  meeting.splitRoom = name;
  for (const message of uploads) {
    stopUpload(state, message.key);
    amendMessage(state, message.key, abandoned(message));
  }
  if (uploads.length) notify(state, t("chatLeftBehind"), { important: true });
}

/** @param {CallState} state */
export function reconcileChat(state) {
  const { chat, room } = state;
  const ready = chat.unattributed
    .filter(({ message, timeout }) => room.participants.has(message.from) || isDue(state, timeout));
  chat.unattributed = chat.unattributed.filter((entry) => !ready.includes(entry));
  for (const { message } of ready) accept(state, message);
  if (state.panel === "chat" && chat.unread.length) chat.unread = [];
}
