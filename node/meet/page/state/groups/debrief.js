// @ts-check
// What stays of the groups in this tab: the chat of each group that the user has left, and the hosts' messages to all
// groups. The nodes keep neither.
import { t } from "../../../../web/page/i18n.js";
import { addAnnouncement, addSeenAnnouncement, cue, isUnsent, notify } from "../../../../web/page/state/extension.js";
import { updateCall } from "../loop/incall.js";
import { runTask } from "../loop/tasks.js";
import { groupOfRoom } from "./room.js";

/** @import { Message } from "../../../../web/page/state/extension.js" */
/** @import { IO, State } from "./groups.js" */

/**
 * @typedef {{room: string, title: string, messages: Message[]}} KeptChat
 * @typedef {{id: string, from: string, text: string, timestamp: number}} Announcement
 * @typedef {{identity: string, chats: KeptChat[], announcements: Announcement[]}} Debrief identity is the user's. They
 *   get another after they have left the meeting, and then nothing of this.
 */

const STORAGE_KEY = "debrief";
/** Older ones leave the page. Both exceed a day's workshop. */
const CHAT_LIMIT = 10, ANNOUNCEMENT_LIMIT = 50;

/**
 * @param {IO["memory"]} memory
 * @param {string} identity
 * @returns {Debrief}
 */
export function loadDebrief(memory, identity) {
  const stored = JSON.parse(memory.get(STORAGE_KEY) ?? "{}");
  return { chats: [], announcements: [], ...stored.identity === identity && stored, identity };
}

/** @param {State} state */
function store(state) {
  // A browser writes its storage to disk, where the text and the files' keys of an encrypted chat must not be.
  const text = JSON.stringify({ ...state.debrief, ...state.call.room.keys && { chats: [] } });
  runTask(state, ({ memory }) => memory.set(STORAGE_KEY, text));
}

/**
 * Erases what an earlier visit has stored, and shows what this one has.
 * @param {State} state
 */
export function resumeDebrief(state) {
  store(state);
  restoreAnnouncements(state);
}

/**
 * @param {Debrief} debrief
 * @param {KeptChat} chat
 * @param {ReadonlySet<string>} deleted the keys of the messages that have been deleted
 */
function keep(debrief, chat, deleted) {
  const earlier = (debrief.chats.find(({ room }) => room === chat.room)?.messages ?? [])
    .filter(({ key }) => !deleted.has(key));
  // A kept message never changes, so one that is still on its way would look so for ever.
  const own = chat.messages.filter((message) => message.from !== "" && !isUnsent(message));
  const messages = [...earlier.filter(({ key }) => !chat.messages.some((message) => message.key === key)), ...own]
    .sort((a, b) => a.timestamp - b.timestamp);
  const others = debrief.chats.filter(({ room }) => room !== chat.room);
  debrief.chats = messages.length > 0 ? [...others, { ...chat, messages }].slice(-CHAT_LIMIT) : others;
}

/**
 * A group's chat is also kept as it changes, because a reload can coincide with the return.
 * @param {State} state
 * @param {Readonly<State>} before
 */
export function keepChats(state, before) {
  const moved = state.call.room.name !== before.call.room.name;
  if (!moved && state.call.messages === before.call.messages) return;
  const { room: { name: room }, messages, deleted } = (moved ? before : state).call;
  const title = state.names[groupOfRoom(room)];
  if (title) {
    keep(state.debrief, { room, title, messages }, deleted);
    store(state);
  }
  if (moved) restoreAnnouncements(state);
}

/**
 * The user's room has its own chat.
 * @param {Readonly<State>} state
 */
export const keptChatsOf = ({ debrief, call }) => debrief.chats.filter(({ room }) => room !== call.room.name);

/** @param {Announcement} announcement */
const inChat = ({ id, from: name, text, timestamp }) => ({ id, name, marks: t("groupsToAll"), text, timestamp });

/** @param {State} state */
function restoreAnnouncements(state) {
  for (const announcement of state.debrief.announcements) updateCall(state, addSeenAnnouncement, inChat(announcement));
}

/**
 * @param {State} state
 * @param {Omit<Announcement, "timestamp">} message it arrives again if its sender has retried
 */
export function messageReceived(state, message) {
  const { debrief } = state, announcement = { ...message, timestamp: state.serverTime };
  if (debrief.announcements.some(({ id }) => id === message.id)) return;
  debrief.announcements = [...debrief.announcements, announcement].slice(-ANNOUNCEMENT_LIMIT);
  store(state);
  updateCall(state, addAnnouncement, inChat(announcement));
  updateCall(state, notify, t("groupsMessageFrom", { from: message.from, text: message.text }), { important: true });
  updateCall(state, cue, "message");
}
