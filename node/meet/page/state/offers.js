// @ts-check
// What a host or co-host may do to a participant. The server checks each request again.
import { Source, mayPublish, microphoneOff } from "../../../web/page/client/extension.js";
import { t } from "../../../web/page/i18n.js";
import { confirmDecision, decideOnKeys, hasRoomMicrophone, notify } from "../../../web/page/state/extension.js";
import { ApiError } from "../client/api.js";
import { command } from "./hoststatus.js";
import { updateCall } from "./loop/incall.js";
import { runTask } from "./loop/tasks.js";

/** @import { Participant } from "../../../web/page/client/extension.js" */
/** @import { State } from "./moderation.js" */

/**
 * @typedef {object} Offer
 * @property {string} name the key of its label, and with the suffix "Done" that of its confirmation
 * @property {string} route
 * @property {boolean} [on] the request's field, for a setting with two values
 */

/**
 * @param {Participant} self
 * @param {Participant} participant
 * @param {boolean} separatesVoices the speech server tells the speakers of a shared microphone apart
 * @returns {Offer[]}
 */
export function offersFor(self, participant, separatesVoices) {
  if (!self.role) return [];
  const { role, phone, interpreter } = participant, other = participant.identity !== self.identity;
  const hasFloor = mayPublish(participant, Source.MICROPHONE);
  const ordinary = other && !role, outranked = other && role !== "host" && role !== self.role;
  /** @type {(route: string, isOn: boolean, turnOn: string, turnOff: string) => Offer} */
  const toggle = (route, isOn, turnOn, turnOff) => ({ name: isOn ? turnOff : turnOn, route, on: !isOn });
  return [
    other && !microphoneOff(participant) && { name: "muteOne", route: "/mute" },
    other && participant.hand > 0 && { name: "lowerOne", route: "/lower" },
    separatesVoices && toggle("/room-microphone", hasRoomMicrophone(participant), "markShared", "unmarkShared"),
    !phone && toggle("/interpreter", interpreter, "makeInterpreter", "unmakeInterpreter"),
    ordinary && !interpreter && self.webinar !== "" && toggle("/floor", hasFloor, "giveFloor", "takeFloor"),
    ordinary && !phone && hasFloor
      && toggle("/screen", mayPublish(participant, Source.SCREEN_SHARE), "allowScreen", "forbidScreen"),
    outranked && self.role === "host" && !phone && toggle("/cohost", role !== "", "promote", "demote"),
    outranked && { name: "hold", route: "/hold" },
    outranked && { name: "remove", route: "/remove" },
  ].flatMap((offer) => offer || []);
}

/**
 * @param {Readonly<State>} state
 * @param {Participant} participant
 */
export function offersOf({ call: { room, transcription }, speech }, participant) {
  const separatesVoices = transcription.state === "stopped" ? speech?.room_microphones : transcription.roomMicrophones;
  return offersFor(room.self, participant, Boolean(separatesVoices));
}

/**
 * Says how a participant has changed since the user was asked about them.
 * @param {Readonly<State>} state
 * @param {Participant} seen
 * @returns {string[]}
 */
export function changesSince({ call: { room } }, { identity, name: former, shortName, role }) {
  const now = room.participants.get(identity);
  if (!now) return [t("removeAbsent", { name: former })];
  return [
    now.shortName !== shortName && t("renamed", { former, name: now.name }),
    now.role && now.role !== role && t("removePromoted", { name: now.name }),
  ].flatMap((sentence) => sentence || []);
}

/**
 * @param {State} state
 * @param {string} route
 * @param {object} body
 * @param {string} confirmation
 */
function send(state, route, body, confirmation) {
  runTask(state, ({ client }) => client.post(route, body), (later) => updateCall(later, notify, confirmation));
}

/** @param {State} state */
export const muteAll = (state) => send(state, "/mute", { all: true }, t("mutedAll"));

/** @param {State} state */
export const lowerAll = (state) => send(state, "/lower", { all: true }, t("loweredAll"));

/**
 * @param {State} state
 * @param {Offer} offer
 * @param {Participant} seen as they were when the user chose the offer. One who has left since can still be removed.
 */
export function applyOffer(state, { name: action, route, on }, seen) {
  const participant = state.call.room.participants.get(seen.identity) ?? seen, { identity, name } = participant;
  // The keys do not wait for the server's refusal.
  if (!offersOf(state, participant).some((offer) => offer.name === action)) throw new ApiError("offer_outdated");
  const holds = action === "hold";
  const confirmation = t(holds && state.status.chat_history ? "holdDoneShared" : `${action}Done`, { name });
  if (!holds && action !== "remove") return send(state, route, { identity, on }, confirmation);
  updateCall(state, decideOnKeys, { kind: "remove", identity, withAbsent: state.groupsOpen });
  command(state, route, { identity, name }, (later) => updateCall(later, confirmDecision, confirmation));
}
