// @ts-check
// What a host or co-host may do to a participant. The server checks each request again.
import { Source, mayPublish, microphoneOff } from "../../../web/page/client/extension.js";
import { hasRoomMicrophone } from "../../../web/page/state/extension.js";

/** @import { Participant } from "../../../web/page/client/extension.js" */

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
