// @ts-check
// What a participant may do, and what follows when a moderator changes that for the user.
import { Source } from "../client/messages.js";
import { inAudience, mayPublish, maySendData } from "../client/participant.js";
import { SOURCES } from "../client/publications.js";
import { t } from "../i18n.js";
import { emit } from "./effects.js";
import { INPUTS } from "./model/inputs.js";
import { notify, withdraw } from "./notices.js";

/** @import { Participant } from "../client/participant.js" */
/** @import { CallState } from "./call.js" */

/** In ms. The hand of one who is given the floor is lowered in a separate update. */
const FLOOR_TIME = 5000;

/**
 * Reports whether a participant is in a webinar's audience, and does not have the floor.
 * @param {Participant} participant
 */
export const onlyListens = (participant) => inAudience(participant) && !mayPublish(participant, Source.MICROPHONE);

/**
 * The node counts an audience's reactions even while it may not send other data.
 * @param {Participant} participant
 */
export const mayReact = (participant) => maySendData(participant) || inAudience(participant);

/**
 * Describes how the permissions to publish have changed, or returns "".
 * @param {Participant} before
 * @param {Participant} self
 */
function describeInputs(before, self) {
  const changed = INPUTS.filter((input) => mayPublish(before, SOURCES[input]) !== mayPublish(self, SOURCES[input]));
  const speaks = mayPublish(self, Source.MICROPHONE), together = speaks === mayPublish(self, Source.CAMERA);
  if (changed.includes("microphone") && changed.includes("camera") && together) {
    return t(speaks ? "floorGiven" : "floorTaken");
  }
  return changed.map((input) => t(`${input}${mayPublish(self, SOURCES[input]) ? "Allowed" : "Forbidden"}`)).join(" ");
}

/**
 * Applies the user's entry in the roster to their devices, and tells them what has changed.
 * @param {CallState} state
 * @param {Participant} before their previous entry
 */
export function followSelf(state, before) {
  const { room: { self, count }, floor, now } = state;
  if (self.attributes === before.attributes) return; // only their voice or their connection quality has changed
  for (const input of INPUTS) {
    const on = mayPublish(self, SOURCES[input]);
    emit(state, { type: "device", event: { type: "allowed", input, on, expected: onlyListens(self) } });
  }
  if (!before.sid) {
    return emit(state, { type: "device", event: { type: "entered", input: "microphone", participants: count } });
  }
  if (state.arriving) return;

  /** @type {(topic: string, text: string) => void} */
  const report = (topic, text) => notify(state, text, { topic, important: true });
  const inputs = describeInputs(before, self), writes = maySendData(self);
  if (inputs) report("devices", inputs);
  if (writes !== maySendData(before)) report("chat", t(writes ? "chatReopened" : "chatLimited"));
  if (mayPublish(self, Source.MICROPHONE) && !mayPublish(before, Source.MICROPHONE)) floor.floorGivenAt = now;
  if (self.hand && !before.hand) report("hand", t("ownHand"));
  if (self.hand || !before.hand) return;
  if (now - floor.floorGivenAt > FLOOR_TIME) report("hand", t(floor.lowering ? "handDown" : "handLowered"));
  else withdraw(state, "hand");
}
