// @ts-check
// What stays of the groups in this tab: the chat of each group that the user has left, and the hosts' messages to all
// groups. The nodes keep neither.
import { serverTime } from "../../../../web/page/client/extension.js";
import { t } from "../../../../web/page/i18n.js";
import { addAnnouncement, cue, notify } from "../../../../web/page/state/extension.js";
import { Store } from "../../../../web/page/state/store.js";

/** @import { CallState, Message } from "../../../../web/page/state/extension.js" */

/**
 * @typedef {{room: string, title: string, messages: Message[]}} KeptChat
 * @typedef {{id: string, from: string, text: string, timestamp: number}} Announcement
 * @typedef {{identity: string, chats: KeptChat[], announcements: Announcement[]}} State identity is the user's. They
 *   get another after they have left the meeting, and then nothing of this.
 */

/** Older ones leave the page. Both exceed a day's workshop. */
const CHAT_LIMIT = 10, ANNOUNCEMENT_LIMIT = 50;

/**
 * @param {State} state
 * @param {KeptChat} chat
 * @param {ReadonlySet<string>} deleted the keys of the messages that a host has deleted
 */
function keep(state, chat, deleted) {
  const earlier = (state.chats.find(({ room }) => room === chat.room)?.messages ?? [])
    .filter(({ key }) => !deleted.has(key));
  const own = chat.messages.filter(({ from, delivery }) => from !== "" && !["failed", "uploading"].includes(delivery));
  const messages = [...earlier.filter(({ key }) => !chat.messages.some((message) => message.key === key)), ...own]
    .sort((a, b) => a.timestamp - b.timestamp);
  const others = state.chats.filter(({ room }) => room !== chat.room);
  state.chats = messages.length > 0 ? [...others, { ...chat, messages }].slice(-CHAT_LIMIT) : others;
}

/**
 * @param {CallState} state
 * @param {Announcement[]} announcements
 */
function show(state, announcements) {
  for (const { id, from: name, text, timestamp } of announcements) {
    addAnnouncement(state, { id, name, marks: t("groupsToAll"), text, timestamp });
  }
}

/**
 * Those that the user has seen are not unread again in the next room.
 * @param {CallState} state
 * @param {Announcement[]} announcements
 */
function showAgain(state, announcements) {
  const { unread } = state.chat;
  show(state, announcements);
  state.chat.unread = unread;
}

/** @extends {Store<State>} */
export class Debrief extends Store {
  #call;
  #memory;

  /**
   * @param {import("../../../../web/page/state/extension.js").CallStore} call
   * @param {(room: string) => string | undefined} titleOf returns the name of a room's group
   * @param {{get: (key: string) => string | null, set: (key: string, value: string) => void}} memory
   */
  constructor(call, titleOf, memory) {
    const { identity } = call.state.room.self, stored = JSON.parse(memory.get("debrief") ?? "{}");
    super({ chats: [], announcements: [], ...stored.identity === identity && stored, identity });
    this.#call = call;
    this.#memory = memory;
    this.#save(() => {});
    call.update(showAgain, this.state.announcements);
    // A group's chat is also saved as it changes, because a reload can coincide with the return.
    call.subscribe((now, before) => {
      const moved = now.room.name !== before.room.name;
      const { room: { name: room }, chat: { messages, deleted } } = moved ? before : now, title = titleOf(room);
      const due = moved || messages !== before.chat.messages;
      if (title && due) this.#save((state) => keep(state, { room, title, messages }, deleted));
      if (moved) call.update(showAgain, this.state.announcements);
    });
  }

  /** The user's room has its own chat. */
  get chats() { return this.state.chats.filter(({ room }) => room !== this.#call.state.room.name); }

  /** @param {{id: string, from?: string, text: string}} message */
  announce({ id, from = "", text }) {
    const announcement = { id, from, text, timestamp: serverTime() };
    this.#save((state) => { state.announcements = [...state.announcements, announcement].slice(-ANNOUNCEMENT_LIMIT); });
    this.#call.update((state) => {
      show(state, [announcement]);
      notify(state, t("groupsMessageFrom", { from, text }), { important: true });
      cue(state, "message");
    });
  }

  /** @param {(state: State) => void} transition */
  #save(transition) {
    this.update(transition);
    // A browser writes its storage to disk, where the text and the files' keys of an encrypted chat must not be.
    this.#memory.set("debrief", JSON.stringify({ ...this.state, ...this.#call.state.room.keys && { chats: [] } }));
  }
}
