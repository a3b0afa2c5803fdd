// @ts-check
// The way of the user's messages to their readers. A node's receipt settles a message to everyone, because the history
// has it from then on. A private one is repeated until each reader's page has confirmed it, and so is its deletion.
import { write } from "../client/chat.js";
import { maySendData, mayWritePrivately, personOf } from "../client/participant.js";
import { t } from "../i18n.js";
import { amendMessage, isUnderway, keyOf, removeMessage, topicOf } from "./chat.js";
import { queueNote } from "./chatnotes.js";
import { namesOf } from "./chattext.js";
import { emit, isDue, wakeAt } from "./effects.js";
import { privateKeyOf } from "./encryption.js";
import { notify, withdraw } from "./notices.js";

/** @import { Note, Peer } from "../client/chatnote.js" */
/** @import { Participant } from "../client/participant.js" */
/** @import { CallState } from "./call.js" */
/** @import { Message } from "./chat.js" */

/**
 * @typedef {object} Reader of one of the user's private messages
 * @property {string} identity
 * @property {string} name
 * @property {string} [tag] see namesakes.js
 * @property {string} [key] theirs at Send, in an encrypted meeting
 * @property {boolean} confirms their client can. Others get the message once, because they would show each copy.
 * @property {"awaited" | "confirmed" | "unknown" | "missed"} status unknown if their client cannot confirm, and missed
 *   once the page has given up
 * @property {string[]} former their earlier identities, to which a copy has gone too
 *
 * @typedef {object} Retry
 * @property {number} queued the copies that wait for their node's receipt
 * @property {number} since when the first had its receipt, or Infinity
 * @property {number} triedAt when the last had it
 * @property {number} attempts for these sessions
 * @property {string} sessions the sids that the last copies were for
 *
 * @typedef {{id: string, readers: Reader[], since: number, triedAt: number}} Retraction of a private message, with the
 *   readers who have yet to confirm its deletion
 */

/** In ms: the first pause between two copies, which doubles up to the second. */
const RETRY_INTERVAL = 3000, RETRY_INTERVAL_LIMIT = 10_000;
/** In ms. It outlasts a tunnel or a restarted computer, and after it a message would be out of context. */
export const DELIVERY_TIMEOUT = 600_000;
/** The deletions that wait for a confirmation. */
const RETRACTION_LIMIT = 100;

/**
 * Returns the participant with an identity, or else the same person after they have left and joined again.
 * @param {Readonly<CallState["room"]>} room
 * @param {string} identity
 * @returns {Participant | undefined}
 */
export function sessionOf({ participants, self }, identity) {
  const person = personOf(identity);
  if (participants.has(identity) || person === identity) return participants.get(identity);
  return [...participants.values()].filter((other) => other !== self && personOf(other.identity) === person)
    .sort((a, b) => b.joinedAtMs - a.joinedAtMs)[0];
}

/**
 * @param {CallState} state
 * @param {Message} message
 * @param {Reader[]} [to]
 */
function sendCopy(state, { id, text, file, privacy }, to) {
  const outgoing = {
    id, text, ...file && { file: JSON.stringify(file) },
    ...to && { to, toHosts: privacy?.hosts, confirm: to.some(({ confirms }) => confirms) },
  };
  if (state.room.keys) emit(state, { type: "deliverSealed", message: outgoing });
  else emit(state, { type: "deliver", id, packets: write(outgoing, state.serverTime) });
}

/** @param {(Participant | undefined)[]} participants */
const sidsOf = (participants) => participants.flatMap((participant) => participant?.sid ?? []).join();

/**
 * Has one of the user's messages delivered, to the readers that it was written for.
 * @param {CallState} state
 * @param {Message} message
 */
export function deliver(state, message) {
  const to = message.privacy?.to;
  sendCopy(state, message, to);
  if (!to) return;
  const sessions = sidsOf(to.map(({ identity, confirms }) =>
    (confirms ? state.room.participants.get(identity) : undefined)));
  amendMessage(state, message.key, { retry: { queued: 1, since: Infinity, triedAt: state.now, attempts: 0, sessions } });
}

/**
 * Continues to repeat a private message from before a reload.
 * @param {Readonly<CallState>} state
 * @returns {Retry}
 */
export const resumedRetry = ({ now }) => ({ queued: 0, since: now, triedAt: now, attempts: 0, sessions: "" });

/**
 * Changes the readers of a private message, and concludes it once none is awaited.
 * @param {CallState} state
 * @param {Message} message
 * @param {(reader: Reader) => Reader["status"] | false} statusOf false leaves a reader as they are
 */
export function judgeReaders(state, { key, privacy, delivery: before }, statusOf) {
  if (!privacy) return;
  const to = privacy.to.map((reader) => ({ ...reader, status: statusOf(reader) || reader.status }));
  const having = (/** @type {Reader["status"]} */ wanted) => to.filter(({ status }) => status === wanted);
  amendMessage(state, key, { privacy: { ...privacy, to } });
  if (having("awaited").length) return;
  const missed = having("missed"), delivery = missed.length ? "failed" : having("unknown").length ? "forwarded" : "sent";
  amendMessage(state, key, { delivery, retry: undefined });
  const topic = topicOf(key);
  if (delivery !== "failed") withdraw(state, topic);
  else if (before !== "failed") notify(state, t("privateNotSent", namesOf(missed)), { topic, important: true });
}

/**
 * A node accepts a private message even if its readers have just left.
 * @param {CallState} state
 * @param {import("../client/outbox.js").Receipt} receipt for a copy of one of the user's messages
 */
export function settleMessage(state, { id, delivered }) {
  const { chat, room, now } = state, message = chat.messages.find((other) => other.id === id && isUnderway(other));
  if (!message) return;
  const { key, retry } = message;
  if (!retry) return amendMessage(state, key, { delivery: delivered ? "sent" : "failed" });
  const since = Math.min(retry.since, now);
  amendMessage(state, key, { retry: { ...retry, queued: retry.queued - 1, since, triedAt: now } });
  judgeReaders(state, message, ({ identity, confirms, status }) =>
    status === "awaited" && !confirms && (delivered && room.participants.has(identity) ? "unknown" : "missed"));
}

/**
 * @param {CallState} state
 * @param {Peer} from
 * @param {Note} note
 */
export function receiveNote(state, from, { received, retracted, erased }) {
  const { chat } = state;
  /** @param {Reader} reader */
  const isSender = ({ identity, former, key }) => [identity, ...former].includes(from.identity) && key === from.key;
  for (const message of chat.messages.filter(({ id, mine }) => mine && received.includes(id))) {
    judgeReaders(state, message, (reader) => isSender(reader) && "confirmed");
  }
  for (const id of retracted) {
    const message = { id, from: from.identity }, known = chat.messages.find(({ key }) => key === keyOf(message));
    if (known && !known.privacy) continue; // or else a sender could hide a message from the hosts alone
    removeMessage(state, message);
    queueNote(state, from, "erased", id);
  }
  if (!erased.length) return;
  chat.retractions = chat.retractions
    .map((each) => ({ ...each, readers: each.readers.filter((reader) => !erased.includes(each.id) || !isSender(reader)) }))
    .filter(({ readers }) => readers.length);
}

/**
 * Reports whether the readers of a private message can be asked to delete it: they know it by its room and its sender.
 * @param {Readonly<CallState>} state
 * @param {Message} message
 */
export const mayRetract = ({ room }, { privacy, origin, from }) =>
  Boolean(privacy) && origin?.room === room.name && from === room.self.identity;

/**
 * Deletes one of the user's private messages, here and in every tab to which it has gone.
 * @param {CallState} state
 * @param {string} key
 */
export function retract(state, key) {
  const { chat, now } = state, message = chat.messages.find((other) => other.key === key);
  if (!message?.privacy || !mayRetract(state, message)) return;
  const { id, privacy: { to } } = message;
  const keepers = to.filter(({ confirms, status }) => !confirms && status !== "confirmed");
  const readers = to.filter((reader) => !keepers.includes(reader))
    .flatMap((reader) => [reader.identity, ...reader.former].map((identity) => ({ ...reader, identity, former: [] })));
  removeMessage(state, message);
  if (keepers.length) notify(state, t("privateNotDeleted", namesOf(keepers)), { important: true });
  if (readers.length) chat.retractions = [...chat.retractions, { id, readers, since: now, triedAt: -Infinity }];
}

/**
 * Reports whether a reader must not get another copy: they have lost the role for which it was written, or come back
 * with another key.
 * @param {Readonly<CallState>} state
 * @param {Message} message
 * @param {Reader} reader
 */
function isDisqualified(state, { privacy }, { identity, key }) {
  const session = sessionOf(state.room, identity);
  if (!session) return false;
  const current = state.room.keys && privateKeyOf(state, session);
  return Boolean(privacy?.hosts && !session.role)
    || (typeof current === "object" ? current.key !== key : current === "recipientReplaced");
}

/**
 * Sends each awaited reader who is present a copy of their own, so that none holds up another in an encrypted meeting.
 * @param {CallState} state
 * @param {Message} message
 * @param {Retry} retry
 */
function repeat(state, message, retry) {
  const { room, now } = state, { key, privacy } = message;
  if (!privacy) return;
  const present = privacy.to.map(({ identity, status }) => {
    const session = status === "awaited" ? sessionOf(room, identity) : undefined;
    return session?.confirms && (!room.keys || session.identity === identity) ? session : undefined;
  });
  const sessions = sidsOf(present), attempts = sessions === retry.sessions ? retry.attempts + 1 : 0;
  const pause = Math.min(RETRY_INTERVAL * 2 ** retry.attempts, RETRY_INTERVAL_LIMIT);
  if (!sessions || (attempts > 0 && !isDue(state, retry.triedAt + pause))) return;
  const to = privacy.to.map((reader, i) => {
    const identity = present[i]?.identity ?? reader.identity;
    const former = [...reader.former, reader.identity].filter((other) => other !== identity);
    return { ...reader, identity, former };
  });
  const copies = to.filter((_, i) => present[i]);
  for (const reader of copies) sendCopy(state, message, [reader]);
  amendMessage(state, key, {
    privacy: { ...privacy, to }, retry: { ...retry, queued: copies.length, triedAt: now, attempts, sessions },
  });
}

/**
 * @param {CallState} state
 * @param {Message} message
 * @param {Retry} retry
 */
function pursueMessage(state, message, retry) {
  const { self, recovering } = state.room;
  const awaited = message.privacy?.to.filter(({ status }) => status === "awaited") ?? [];
  if (message.delivery === "pending" && isDue(state, retry.since + RETRY_INTERVAL)) {
    amendMessage(state, message.key, { delivery: "unconfirmed" });
  }
  if (retry.queued > 0 || recovering) return;
  const over = !maySendData(self) || !mayWritePrivately(self) || isDue(state, retry.since + DELIVERY_TIMEOUT);
  const lost = awaited.filter((reader) => over || isDisqualified(state, message, reader));
  if (lost.length) judgeReaders(state, message, (reader) => lost.includes(reader) && "missed");
  const current = state.chat.messages.find(({ key }) => key === message.key);
  if (current?.retry) repeat(state, current, current.retry);
}

/** @param {CallState} state */
function pursueRetractions(state) {
  const { chat, room, now } = state, excess = chat.retractions.length - RETRACTION_LIMIT;
  const pursued = chat.retractions.flatMap((retraction, i) => {
    const { id, readers, since, triedAt } = retraction;
    if (i < excess || isDue(state, since + DELIVERY_TIMEOUT)) {
      notify(state, t("privateNotDeleted", namesOf(readers)), { important: true });
      return [];
    }
    const present = room.recovering ? [] : readers.filter(({ identity }) => room.participants.has(identity));
    if (!present.length || !isDue(state, triedAt + RETRY_INTERVAL)) return retraction;
    for (const reader of present) queueNote(state, reader, "retracted", id);
    wakeAt(state, now + RETRY_INTERVAL);
    return { ...retraction, triedAt: now };
  });
  if (chat.retractions.some((retraction, i) => retraction !== pursued[i])) chat.retractions = pursued;
}

/** @param {CallState} state */
export function reconcileDelivery(state) {
  for (const message of state.chat.messages) if (message.retry) pursueMessage(state, message, message.retry);
  pursueRetractions(state);
}
