// @ts-check
// What the user has written in the chat and its readers may not have. It is kept with the drafts, so it survives a
// reload as they do.
import { loadDrafts, storeDrafts } from "../browser/keptdrafts.js";
import { personOf } from "../client/participant.js";
import { t } from "../i18n.js";
import { abandoned, insert, isUnsent } from "./chat.js";
import { namesOf } from "./chattext.js";
import { draftOf } from "./composer.js";
import { DELIVERY_TIMEOUT, mayRetract, resumedRetry } from "./delivery.js";
import { editFields, valuesOf } from "./drafts.js";
import { notify } from "./notices.js";

/** @import { CallState } from "./call.js" */
/** @import { Message } from "./chat.js" */
/** @import { Retraction } from "./delivery.js" */

/** A retraction only applies to the room and the identity in its field "by". */
const UNSENT = { key: "chat/unsent", stored: { messages: [], retractions: [] } };

/** @param {Readonly<CallState>} state */
const senderOf = ({ room }) => JSON.stringify([room.name, room.self.identity]);

/**
 * Returns a sentence for each thing that leaving the call would cut short.
 * @param {Readonly<CallState>} state
 * @returns {string[]}
 */
export function pendingInChat(state) {
  const { text, file } = draftOf(state), n = state.chat.messages.filter(isUnsent).length;
  return [text.trim() || file ? t("pendingDraft") : "", n ? t("pendingMessages", { n }) : "", pendingDeletions(state)]
    .filter(Boolean);
}

/**
 * @param {Readonly<CallState>} state
 * @returns {string} who has yet to confirm the deletion of a private message, or ""
 */
export const pendingDeletions = ({ chat: { retractions } }) =>
  (retractions.length ? t("pendingDeletion", namesOf(retractions.flatMap(({ readers }) => readers))) : "");

/**
 * Takes over what an earlier call in this tab has left. A recent private message continues, under its ID, so that its
 * reader shows it once. For anything else, the user decides.
 * @param {CallState} state
 * @param {import("./drafts.js").Drafts} drafts
 */
export function restoreDrafts(state, drafts) {
  const { chat, room, now, serverTime } = state;
  state.drafts = drafts;
  const kept = /** @type {{messages: Message[], retractions: (Retraction & {by: string})[]}} */
    (valuesOf(state, UNSENT));
  const messages = kept.messages.map((message) => {
    // Each call of an encrypted meeting has other keys.
    const continues = message.retry && !room.keys && mayRetract(state, message)
      && serverTime < message.timestamp + DELIVERY_TIMEOUT
      && message.privacy?.to.every(({ confirms, status }) => confirms || status !== "awaited");
    return continues ? { ...message, retry: resumedRetry(state) } : abandoned(message);
  });
  for (const message of messages) insert(state, message);
  if (messages.some(({ retry }) => !retry)) notify(state, t("chatLeftBehind"), { important: true });
  const own = kept.retractions.filter(({ by }) => by === senderOf(state));
  chat.retractions = own.map(({ id, readers }) => ({ id, readers, since: now, triedAt: -Infinity }));
  const keepers = kept.retractions.filter((each) => !own.includes(each)).flatMap(({ readers }) => readers);
  if (keepers.length) notify(state, t("privateNotDeleted", namesOf(keepers)), { important: true });
}

/**
 * @param {CallState} state
 * @param {Readonly<CallState>} before
 */
export function reconcileUnsent(state, before) {
  const { messages, retractions } = state.chat;
  if (messages === before.chat.messages && retractions === before.chat.retractions) return;
  const unsent = messages.filter(isUnsent);
  if (!unsent.length && !retractions.length && !state.drafts[UNSENT.key]) return;
  editFields(state, UNSENT, {
    messages: unsent, retractions: retractions.map(({ id, readers }) => ({ id, readers, by: senderOf(state) })),
  });
}

/**
 * Keeps a call's drafts in the tab from when the user has entered, because only then is it known who they are.
 * @param {import("./callstore.js").CallStore} call
 */
export function keepDrafts(call) {
  /** @type {import("../browser/keptdrafts.js").Scope | undefined} */
  let scope;
  call.subscribe(({ entered, drafts, meeting, room }, before) => {
    if (scope && drafts !== before.drafts) storeDrafts(scope, drafts);
    if (scope || !entered) return;
    // Outside the meeting service, nobody signs in, and each token can have another identity.
    const { identity } = room.self, person = personOf(identity) === identity ? "" : personOf(identity);
    scope = { name: JSON.stringify([person, meeting.id, "chat"]), secret: Boolean(room.keys) };
    call.update(restoreDrafts, loadDrafts(scope));
  });
}
