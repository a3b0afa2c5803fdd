// @ts-check
// Full screen and zoom for the shared screen on the stage.
import { byId } from "./dom.js";
import { t } from "./i18n.js";

const ZOOM_LIMIT = 4, ZOOM_STEP = 1.5;
/** The pixels of wheel movement that double the zoom. */
const WHEEL_DISTANCE = 200;

export class Presentation {
  /** @type {HTMLElement | null} scrolls the video */
  #viewport = null;
  #listeners = new AbortController();
  #zoom = 1;
  /** @type {boolean | undefined} the user's choice, until the phone is turned or the presentation ends */
  #expand;
  #sideways = matchMedia("(orientation: landscape) and (max-height: 30rem)");
  #redraw;

  /**
   * @param {() => void} redraw
   * @param {AbortSignal} signal aborts when the call ends
   */
  constructor(redraw, signal) {
    this.#redraw = redraw;
    byId("zoom-in").addEventListener("click", () => this.#zoomBy(ZOOM_STEP), { signal });
    byId("zoom-out").addEventListener("click", () => this.#zoomBy(1 / ZOOM_STEP), { signal });
    byId("full-screen").addEventListener("click", () => this.#choose(!byId("meeting").classList.contains("expanded")), { signal });
    document.addEventListener("fullscreenchange", () => {
      if (!document.fullscreenElement && this.#expand) this.#choose(false);
    }, { signal });
    this.#sideways.addEventListener("change", () => {
      if (!this.#expand) this.#choose(undefined);
    }, { signal });
    signal.addEventListener("abort", () => {
      this.layOut(false);
      this.attach(null);
    });
  }

  /** @param {boolean | undefined} expand */
  #choose(expand) {
    this.#expand = expand;
    // An iPhone has no full screen for pages. The presentation then fills the browser's window.
    if (expand) document.documentElement.requestFullscreen?.().catch(() => {});
    else if (document.fullscreenElement) document.exitFullscreen();
    this.#redraw();
  }

  /**
   * @param {boolean} presenting another participant's screen is on the stage
   * @returns {boolean} whether it fills the window
   */
  layOut(presenting) {
    if (!presenting && this.#expand !== undefined) this.#choose(undefined);
    if (!presenting && byId("presentation").contains(document.activeElement)) byId("grid").focus();
    const expanded = presenting && (this.#expand ?? this.#sideways.matches), button = byId("full-screen");
    byId("presentation").hidden = !presenting;
    byId("meeting").classList.toggle("expanded", expanded);
    button.title = button.ariaLabel = t(expanded ? "exitFullScreen" : "fullScreen");
    button.querySelector("use")?.setAttribute("href", expanded ? "#i-shrink" : "#i-expand");
    return expanded;
  }

  /** @param {HTMLElement | null} viewport */
  attach(viewport) {
    if (viewport === this.#viewport) return;
    this.#zoomBy(0);
    this.#listeners.abort();
    this.#viewport = viewport;
    if (!viewport) return;
    const options = { signal: (this.#listeners = new AbortController()).signal, passive: false };
    viewport.addEventListener("wheel", (event) => {
      if (!event.ctrlKey) return; // which a pinch on a touchpad also sets
      event.preventDefault();
      this.#zoomBy(2 ** (-event.deltaY / WHEEL_DISTANCE));
    }, options);
    viewport.addEventListener("mousemove", (event) => {
      if (event.buttons === 1) viewport.scrollBy(-event.movementX, -event.movementY);
    }, options);
    let spread = 0;
    for (const type of /** @type {const} */ (["touchstart", "touchmove"])) {
      viewport.addEventListener(type, (event) => {
        if (event.touches.length !== 2) return;
        event.preventDefault();
        const [a, b] = event.touches, before = spread;
        spread = Math.hypot(a.clientX - b.clientX, a.clientY - b.clientY);
        if (type === "touchmove" && before) this.#zoomBy(spread / before);
      }, options);
    }
  }

  /** @param {number} factor the centre of the view stays in place */
  #zoomBy(factor) {
    const viewport = this.#viewport, before = this.#zoom;
    const zoom = this.#zoom = Math.min(ZOOM_LIMIT, Math.max(1, before * factor));
    byId("zoom-in").ariaDisabled = String(zoom === ZOOM_LIMIT);
    byId("zoom-out").ariaDisabled = String(zoom === 1);
    if (!viewport) return;
    const { scrollLeft, scrollTop, clientWidth, clientHeight } = viewport;
    viewport.style.setProperty("--zoom", String(zoom));
    viewport.classList.toggle("zoomed", zoom > 1);
    // The arrow keys scroll it.
    Object.assign(viewport, zoom > 1 ? { tabIndex: 0, role: "group", ariaLabel: t("zoomedScreen") } : { tabIndex: -1, role: null, ariaLabel: null });
    viewport.scrollTo((scrollLeft + clientWidth / 2) * zoom / before - clientWidth / 2, (scrollTop + clientHeight / 2) * zoom / before - clientHeight / 2);
  }
}
