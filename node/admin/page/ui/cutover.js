// @ts-check
// The rooms on each side, during a gradual switch from LiveKit.
import { h } from "../../../web/page/ui/elements.js";
import { number } from "../state/text.js";
import { descriptions, tag } from "./widgets.js";

/** @param {import("../client/types.js").Cutover} cutover */
export function cutoverSection(cutover) {
  const { share, rooms = [], scopes = [] } = cutover.rule ?? {}, { waiting_for: waiting = [] } = cutover;
  const chosen = [...rooms, ...scopes.map((scope) => `scope ${scope}`)].join(", ");
  return h("section", { id: "cutover", "aria-labelledby": "cutover-title" },
    h("h2", { id: "cutover-title" }, "Switch from LiveKit"),
    descriptions("figures", {
      "Rooms on maille": number(cutover.maille_rooms),
      "Rooms on LiveKit": [number(cutover.livekit_rooms), !cutover.livekit_answers && [" ", tag("down", "not responding")]],
      "Rooms on both sides": number(cutover.split_rooms) > 0 && tag("down", String(cutover.split_rooms)),
      "New rooms for maille": [`${number(share)} %`, chosen && h("small", {}, ` and ${chosen}`)],
    }),
    h("p", {}, cutover.can_turn_off ? tag("good", "LiveKit can be turned off.")
      : `Keep LiveKit running. The switch waits for ${waiting.join(", ")}.`));
}
