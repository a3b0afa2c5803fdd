// @ts-check
// Full screen and zoom for the shared screen on the stage.
import { t } from "../../i18n.js";
import { ZOOM_LIMIT, expandScreen, zoomBy } from "../../state/stage.js";
import { h } from "../elements.js";
import { iconButton } from "../widgets.js";

/** @import { Call } from "../../call.js" */

const ZOOM_STEP = 1.5;
/** The pixels of wheel movement that double the zoom. */
const WHEEL_DISTANCE = 200;

/** @param {Call} call */
export function presentationButtons(call) {
  const { presented, expanded, zoom } = call.state.stage, label = t(expanded ? "exitFullScreen" : "fullScreen");
  /** @type {(id: string, name: string, factor: number, limit: number) => import("../elements.js").View} */
  const zoomButton = (id, name, factor, limit) => iconButton(id, name, {
    id, class: undefined, "data-repeatable": true, "aria-disabled": zoom === limit,
    onclick: () => call.update(zoomBy, factor),
  });
  return h("div", {
    id: "presentation", role: "group", "aria-label": t("sharedScreen"), hidden: !presented,
    "data-focus-fallback": "grid",
  },
  iconButton(expanded ? "shrink" : "expand", label, {
    id: "full-screen", class: undefined, title: label, onclick: () => call.update(expandScreen, !expanded),
  }),
  zoomButton("zoom-in", t("zoomIn"), ZOOM_STEP, ZOOM_LIMIT),
  zoomButton("zoom-out", t("zoomOut"), 1 / ZOOM_STEP, 1));
}

/**
 * Returns the props of the element that scrolls a tile's video.
 * @param {Call} call
 * @param {number} zoom 0 for a tile that cannot be zoomed
 * @returns {import("../elements.js").Props}
 */
export function viewportProps(call, zoom) {
  if (!zoom) return { class: "viewport", sync: (viewport) => applyZoom(viewport, 1) };
  return {
    class: ["viewport", zoom > 1 && "zoomed"], sync: (viewport) => applyZoom(viewport, zoom),
    ...zoom > 1 && { tabindex: 0, role: "group", "aria-label": t("zoomedScreen") }, // the arrow keys scroll it
    onwheel(/** @type {WheelEvent} */ event) {
      if (!event.ctrlKey) return; // which a pinch on a touchpad also sets
      event.preventDefault();
      call.update(zoomBy, 2 ** (-event.deltaY / WHEEL_DISTANCE));
    },
    onmousemove({ buttons, movementX, movementY, currentTarget }) {
      if (buttons === 1) currentTarget.scrollBy(-movementX, -movementY);
    },
    ontouchstart: (event) => pinch(call, event),
    ontouchmove: (event) => pinch(call, event),
  };
}

/** In px, between the two fingers at their previous event. */
let spread = 0;

/**
 * @param {Call} call
 * @param {TouchEvent} event
 */
function pinch(call, event) {
  if (event.touches.length !== 2) return;
  event.preventDefault();
  const [a, b] = event.touches, before = spread;
  spread = Math.hypot(a.clientX - b.clientX, a.clientY - b.clientY);
  if (event.type === "touchmove" && before) call.update(zoomBy, spread / before);
}

/** @type {WeakMap<HTMLElement, number>} */
const zooms = new WeakMap();

/**
 * The centre of the view stays in place.
 * @param {HTMLElement} viewport
 * @param {number} zoom
 */
function applyZoom(viewport, zoom) {
  const factor = zoom / (zooms.get(viewport) ?? 1);
  if (factor === 1) return;
  zooms.set(viewport, zoom);
  const { scrollLeft, scrollTop, clientWidth, clientHeight } = viewport;
  viewport.style.setProperty("--zoom", String(zoom));
  viewport.scrollTo((scrollLeft + clientWidth / 2) * factor - clientWidth / 2,
    (scrollTop + clientHeight / 2) * factor - clientHeight / 2);
}
