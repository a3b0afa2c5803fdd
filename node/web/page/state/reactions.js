// @ts-check
// Reactions. Each is a reliable packet without a topic, as La Suite Meet sends them. For a crowd, the node sends
// totals.
import { t } from "../i18n.js";
import { isDue } from "./effects.js";
import { notify } from "./notices.js";
import { mayReact } from "./permissions.js";

/** @import { CallState } from "./call.js" */

/** @type {Record<string, {emoji: string, text: string}>} by their names in a packet; text is a key */
export const REACTIONS = {
  "thumbs-up": { emoji: "👍", text: "thumbsUp" },
  "clapping-hands": { emoji: "👏", text: "clapping" },
  "red-heart": { emoji: "❤️", text: "heart" },
  "face-with-tears-of-joy": { emoji: "😂", text: "joy" },
  "face-with-open-mouth": { emoji: "😮", text: "surprise" },
  "party-popper": { emoji: "🎉", text: "party" },
};

/**
 * @typedef {object} Reactions
 * @property {{id: number, from: string, name: string, at: number}[]} recent these float over their senders' tiles
 * @property {number} lastID
 * @property {Record<string, number>} totals of a crowd, by name
 * @property {number} totalsAt when they last grew
 */

/** In bytes. Ours take 70. */
const PACKET_SIZE_LIMIT = 512;
/** A participant's reactions beyond BURST_LIMIT in BURST_TIME ms are dropped. */
const BURST_LIMIT = 5, BURST_TIME = 3000;
/** In ms: how long a reaction floats, as in meeting.css, and how long the totals stay after their last change. */
const DISPLAY_TIME = 4000;

/** @returns {Reactions} */
export const initialReactions = () => ({ recent: [], lastID: 0, totals: {}, totalsAt: 0 });

/** @param {string} name */
export const writeReaction = (name) =>
  new TextEncoder().encode(JSON.stringify({ type: "reactionReceived", data: { emoji: name } }));

/**
 * @param {Uint8Array} payload
 * @returns {string} the name of a reaction, or "" if the payload is none that the page knows
 */
export function readReaction(payload) {
  if (payload.length > PACKET_SIZE_LIMIT) return "";
  try {
    const { type, data } = JSON.parse(new TextDecoder().decode(payload));
    return type === "reactionReceived" && typeof data.emoji === "string" && Object.hasOwn(REACTIONS, data.emoji)
      ? data.emoji : "";
  } catch {
    return "";
  }
}

/**
 * @param {Readonly<CallState>} state
 * @param {string} from
 * @param {number} now
 */
const exceedsBurst = ({ reactions }, from, now) =>
  reactions.recent.filter((reaction) => reaction.from === from && now - reaction.at < BURST_TIME).length >= BURST_LIMIT;

/**
 * @param {CallState} state
 * @param {string} from an identity
 * @param {string} name
 */
export function showReaction(state, from, name) {
  const { reactions, now } = state, sender = state.room.participants.get(from);
  if (!sender || exceedsBurst(state, from, now)) return;
  reactions.lastID += 1;
  reactions.recent = [...reactions.recent, { id: reactions.lastID, from, name, at: now }];
  notify(state, t("reacted", { name: sender.name, reaction: t(REACTIONS[name].text), emoji: REACTIONS[name].emoji }));
}

/**
 * Sends the user's reaction, and shows it only if that has worked.
 * @param {import("./callstore.js").CallStore} call
 * @param {Pick<import("../client/session.js").Session, "sendPacket">} session
 * @param {string} name
 */
export function react(call, session, name) {
  const { self } = call.state.room;
  if (!mayReact(self)) return call.update(notify, t("reactForbidden"));
  if (exceedsBurst(call.state, self.identity, performance.now())) return;
  const sent = session.sendPacket({ participantIdentity: self.identity, user: { payload: writeReaction(name) } });
  if (sent) call.update(showReaction, self.identity, name);
  else call.update(notify, t("notSent"));
}

/**
 * @param {CallState} state
 * @param {Record<string, unknown>} counts by name
 */
export function addTotals({ reactions, now }, counts) {
  const sums = Object.entries(counts).filter(([name]) => Object.hasOwn(REACTIONS, name))
    .map(([name, n]) => [name, (reactions.totals[name] ?? 0) + Number(n)]);
  Object.assign(reactions, { totals: { ...reactions.totals, ...Object.fromEntries(sums) }, totalsAt: now });
}

/** @param {CallState} state */
export function reconcileReactions(state) {
  const { reactions } = state;
  reactions.recent = reactions.recent.filter(({ at }) => !isDue(state, at + DISPLAY_TIME));
  const outdated = Object.keys(reactions.totals).length > 0 && isDue(state, reactions.totalsAt + DISPLAY_TIME);
  if (outdated) reactions.totals = {};
}
