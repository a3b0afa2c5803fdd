// @ts-check
// Keeps the user's choice "several people share this microphone" and the participant attribute in agreement, in both
// directions, because a host can change the attribute too.
import { Attribute } from "../client/messages.js";
import { t } from "../i18n.js";
import { emit, isDue, wakeAt } from "./effects.js";
import { notify } from "./notices.js";

/** @import { CallState } from "./call.js" */

/**
 * @typedef {object} RoomMicrophone
 * @property {boolean} pending the user's last choice still has to reach the node
 * @property {{sid: string, marked: boolean, at: number} | null} sent the request that has had no effect yet
 * @property {{sid: string, marked: boolean} | null} reported what the node last reported
 */

/** In ms. A request can be lost with the connection. */
const RESEND_INTERVAL = 10_000;

/** @returns {RoomMicrophone} */
export const initialRoomMicrophone = () => ({ pending: false, sent: null, reported: null });

/** @param {{attributes: Record<string, string>}} participant */
export const hasRoomMicrophone = ({ attributes }) => attributes[Attribute.ROOM_MICROPHONE] === "true";

/**
 * The browser remembers the user's choice for every meeting. A host's choice overrides it, but only in this meeting and
 * this tab.
 * @param {Readonly<CallState>} state
 */
export const sharesMicrophone = ({ preferences: { roomMicrophone, roomMicrophoneHere } }) =>
  (roomMicrophoneHere ? roomMicrophoneHere === "on" : roomMicrophone);

/**
 * @param {CallState} state
 * @param {boolean} shared
 */
export function chooseRoomMicrophone({ preferences, roomMicrophone }, shared) {
  Object.assign(preferences, { roomMicrophone: shared, roomMicrophoneHere: shared ? "on" : "off" });
  roomMicrophone.pending = true;
}

/**
 * Adopts a host's change, or sends the choice that the node lacks.
 * @param {CallState} state
 */
export function reconcileRoomMicrophone(state) {
  const { room: { self }, roomMicrophone: microphone } = state, { reported: before, sent } = microphone;
  const { sid } = self, marked = hasRoomMicrophone(self), wanted = sharesMicrophone(state);
  microphone.reported = { sid, marked };
  // Otherwise the effect of a request would look like a host's change, once the user has changed their mind.
  const waiting = sent?.sid === sid && sent.marked !== marked && !isDue(state, sent.at + RESEND_INTERVAL);
  if (waiting) return;
  microphone.sent = null;
  // A new session lacks the mark if it has a new token, so only its presence can be a host's decision.
  const changed = before?.sid === sid ? marked !== before.marked : marked;
  if (marked === wanted) {
    microphone.pending = false;
  } else if (changed && !microphone.pending) {
    state.preferences.roomMicrophoneHere = marked ? "on" : "off";
    notify(state, t(marked ? "roomMicrophoneOn" : "roomMicrophoneOff"));
  } else if (state.subtitles.status.roomMicrophones) {
    microphone.sent = { sid, marked: wanted, at: state.now };
    wakeAt(state, state.now + RESEND_INTERVAL);
    emit(state, { type: "attributes", attributes: { [Attribute.ROOM_MICROPHONE]: wanted ? "true" : "" } });
  }
}
