// @ts-check
// The middle of the call: the tiles, the buttons of a shared screen, and the subtitles.
import { number, t } from "../../i18n.js";
import { resumeVideo } from "../../media/playback.js";
import { handQueue } from "../../state/hands.js";
import { onlyListens } from "../../state/permissions.js";
import { REACTIONS } from "../../state/reactions.js";
import { windowChanged } from "../../state/room.js";
import { h } from "../elements.js";
import { demoView } from "./demo.js";
import { presentationButtons } from "./presentation.js";
import { subtitlesView } from "./subtitles.js";
import { tileView } from "./tile.js";

/** @import { Call } from "../../call.js" */

/** @param {Call} call */
export function stage(call) {
  const { stage: { allTiles }, reactions, room } = call.state;
  // Unless the user only listens, the stage is empty because they have hidden their own tile.
  const empty = onlyListens(room.self) ? t("emptyStage")
    : `${room.count > 1 ? "" : t("alone")} ${t("selfViewHidden")}`.trim();
  return h("main", {},
    call.demo && demoView(call.demo, call.state),
    presentationButtons(call),
    h("p", { id: "empty-stage", hidden: allTiles.size > 0 }, empty),
    h("p", { id: "applause" }, Object.entries(reactions.totals).map(([name, n]) => {
      const { emoji, text } = REACTIONS[name], total = number(n, 0);
      return h("span", { key: name, role: "img", "aria-label": `${t(text)} ${total}` }, `${emoji} ${total}`);
    })),
    grid(call),
    subtitlesView(call));
}

/** @param {Call} call */
function grid(call) {
  const { stage: { tiles, pair, layout: { side, tile, big = tile } }, room } = call.state, hands = handQueue(room);
  /** @type {(element: HTMLElement, signal: AbortSignal) => void} */
  const connect = (element, signal) => {
    const measure = () => {
      const { width, height } = element.getBoundingClientRect();
      call.update(windowChanged, { gridWidth: width, gridHeight: height, pixelRatio: devicePixelRatio });
    };
    const sizes = new ResizeObserver(measure);
    sizes.observe(element);
    signal.addEventListener("abort", () => sizes.disconnect());
    measure(); // a background tab gets no call from the observer
  };
  const style = {
    "--tile": `${tile.width}px`, "--tile-height": `${tile.height}px`,
    "--big": `${big.width}px`, "--big-height": `${big.height}px`,
  };
  return h("ul", {
    id: "grid", class: [pair && "pair", side && "side"], role: "list", "aria-label": t("people"), tabindex: -1, style,
    connect, "data-focus-fallback": "grid",
    sync: (element) => element.querySelectorAll("video").forEach(resumeVideo), // a tile that looks the same is skipped
  }, tiles.map((each) => tileView(call, each, hands.indexOf(each.participant) + 1)));
}
