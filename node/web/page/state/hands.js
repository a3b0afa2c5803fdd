// @ts-check
// Raised hands. A hand is an attribute of its participant, so that those who join later see it.
import { Attribute } from "../client/messages.js";
import { t } from "../i18n.js";
import { emit, justEntered } from "./effects.js";
import { cue, notify } from "./notices.js";

/** @import { CallState } from "./call.js" */
/** @import { CallStore } from "./callstore.js" */

/** The names in a notice. */
const ANNOUNCED_LIMIT = 3;

/**
 * Returns the participants with a raised hand, the earliest first.
 * @param {Pick<CallState["room"], "participants">} room
 */
export const handQueue = ({ participants }) =>
  [...participants.values()].filter(({ hand }) => hand)
    .sort((a, b) => a.hand - b.hand || (a.identity < b.identity ? -1 : 1));

/**
 * Asks to raise or lower the user's hand. The node sends the change to every participant, also to the user.
 * @param {CallStore} call
 * @param {(raised: boolean) => Promise<unknown>} [request] for a token that cannot update its own attributes
 */
export function toggleHand(call, request) {
  const raised = !call.state.room.self.hand;
  call.update((state) => {
    state.floor.lowering = !raised;
    const attributes = { [Attribute.HAND]: raised ? new Date(state.serverTime).toISOString() : "" };
    if (!request) emit(state, { type: "attributes", attributes });
  });
  if (request) call.attempt(() => request(raised));
}

/**
 * @param {CallState} state
 * @param {Readonly<CallState>} before
 */
export function announceHands(state, before) {
  const { room } = state, known = before.room.participants;
  if (room.participants === known || justEntered(state, before)) return;
  const raised = handQueue(room).filter((p) => p !== room.self && !known.get(p.identity)?.hand);
  if (!raised.length) return;
  cue(state, "hand");
  notify(state, raised.slice(0, ANNOUNCED_LIMIT).map(({ name }) => t("raised", { name })).join(". "));
}
