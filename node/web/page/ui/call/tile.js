// @ts-check
// One tile: a video or an avatar, with the participant's name and state.
import { inAudience, microphoneOff } from "../../client/participant.js";
import { judge } from "../../client/stats.js";
import { t } from "../../i18n.js";
import { captionOf, marksOf, placeOf } from "../../state/names.js";
import { REACTIONS } from "../../state/reactions.js";
import { setShape, togglePin } from "../../state/stage.js";
import { avatar } from "../avatar.js";
import { video } from "../devices.js";
import { h, memo } from "../elements.js";
import { icon, iconButton } from "../widgets.js";
import { viewportProps } from "./presentation.js";

/** @import { Call } from "../../call.js" */
/** @import { CallState } from "../../state/call.js" */
/** @import { ShownTile } from "../../state/stage.js" */

/** The reactions that float over a tile at a time. */
const REACTION_LIMIT = 6;

/**
 * @param {string} quality
 * @param {string} [id]
 */
export const qualityBars = (quality, id) =>
  h("span", { id, class: "bars", "aria-hidden": true, "data-quality": quality }, h("i"), h("i"), h("i"));

/**
 * @param {Readonly<CallState>} state
 * @param {ShownTile} tile
 */
export function trackOfTile({ devices, room }, { sid, screen, mine, received }) {
  if (mine) return devices.tracks[screen ? "screen" : "camera"];
  return (received && room.media.get(sid)) || null;
}

/**
 * Returns the connection quality that the node reports for a participant. Without a report, it is judged from the
 * received track. A shared screen can freeze without a problem.
 * @param {CallState["room"]} room
 * @param {ShownTile} tile
 * @returns {string}
 */
function qualityOf(room, { participant, sid, screen, mine }) {
  if (mine) return room.quality;
  const reception = room.reception.get(sid);
  if (participant.quality || !reception) return participant.quality;
  return judge({ loss: reception.loss, freeze: screen ? NaN : reception.freeze });
}

/**
 * Returns all that a tile shows, as values that stay identical while it looks the same.
 * @param {Readonly<CallState>} state
 * @param {ShownTile} tile
 * @param {number} place among the raised hands, or 0
 */
function lookOf(state, tile, place) {
  const { room, stage, reactions } = state, { key, sid, screen, mine, big, pinned, participant } = tile;
  const track = trackOfTile(state, tile), reacting = reactions.recent.some(({ from }) => from === key);
  return {
    key, screen, mine, big, pinned, participant, track, shape: track && stage.shapes.get(key),
    quality: qualityOf(room, tile), paused: room.paused.has(sid), raised: !screen && place > 0,
    turn: inAudience(room.self) ? 0 : place, reactions: reacting ? reactions.recent : null,
    zoom: key === stage.presented ? stage.zoom : 0,
  };
}

/**
 * @param {Call} call
 * @param {ShownTile} tile
 * @param {number} place among the raised hands, or 0
 */
export function tileView(call, tile, place) {
  const look = lookOf(call.state, tile, place);
  return memo(tile.key, Object.values(look), () => tileElement(call, look));
}

/**
 * @param {Call} call only for the handlers and what never changes, because this is a memo
 * @param {ReturnType<typeof lookOf>} look
 */
function tileElement(call, look) {
  const { key, screen, mine, big, pinned, participant, track, shape, quality, paused, raised, turn, reactions } = look;
  const muted = !screen && microphoneOff(participant), speaking = !screen && participant.speaking;
  const name = captionOf(participant.shortName, look), pin = () => call.update(togglePin, key);
  const marks = [marksOf(participant), participant.companion && t("markCompanion")];
  const facts = [
    muted && t("micOff"), speaking && t("speaking"), quality === "poor" && t("weak"), quality === "fair" && t("fair"),
    raised && t(turn ? "handUp" : "handRaised", { n: turn }), pinned && t("pinned"),
  ].filter(Boolean).map((fact) => `, ${fact}`).join("");
  /**
   * A track exists before its first frame, and until then the avatar stays.
   * @param {{target: HTMLVideoElement}} event
   */
  const measure = ({ target }) => call.update(setShape, key, { width: target.videoWidth, height: target.videoHeight });
  return h("li", {
    ondblclick: ({ target }) => target.closest("button") || pin(),
    class: [
      screen && "screen", big && "big", mine && "own", mine && !screen && "mirror", !shape && "blank",
      shape === "upright" && "upright", speaking && "speaking", quality === "poor" && "weak", muted && "muted",
      pinned && "pinned",
    ],
  },
  h("div", viewportProps(call, look.zoom),
    video(track, { onloadedmetadata: measure, onresize: measure, onemptied: measure })),
  avatar("p", "face", participant.shortName),
  h("p", { class: "paused" }, paused && t("paused")),
  h("p", { class: "hand", "aria-hidden": true, hidden: !raised }, icon("hand"), h("span", {}, turn > 0 && turn)),
  h("p", { class: "float", "aria-hidden": true },
    reactions?.filter(({ from }) => from === key).slice(-REACTION_LIMIT)
      .map(({ id, name: reaction }) => h("span", { key: id }, REACTIONS[reaction].emoji))),
  h("p", { class: "caption" },
    icon("mic-off", { class: "mic" }), " ",
    h("span", { class: "who", dir: "auto" }, name), " ",
    h("span", { class: "mark" }, marks.filter(Boolean).join(" · ")), " ",
    // A node's region would be taken for the participant's whereabouts.
    call.demo && [h("span", { class: "where" }, placeOf(participant)), " "],
    qualityBars(quality),
    h("span", { class: "quiet state" }, facts)),
  iconButton("pin", t("pin", { name }), {
    class: "pin", "aria-pressed": pinned, title: t(pinned ? "unpinShort" : "pinShort"), onclick: pin,
  }));
}
