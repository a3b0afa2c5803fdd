// @ts-check
// Drops the clicks that the user did not aim: the second of a double click, and one on a control that has only just
// taken the place of another. Keys are never dropped.

/** In ms: the double-click time of Windows, and about the time to notice a change and hold back a click. */
const REPEAT_TIME = 500, REACTION_TIME = 400;
/** In ms: how long smooth scrolling continues after the wheel has turned. */
const SCROLL_TIME = 250;
/** In px: how far a resting mouse and a repeated tap may drift. */
const MOUSE_DRIFT = 4, FINGER_DRIFT = 24;
const CONTROL = "button, a[href], label, input[type=checkbox], input[type=radio]";
/** In ms between two looks at what is under the mouse. */
const WATCH_INTERVAL = 100;

/**
 * @typedef {{x: number, y: number}} Point
 * @typedef {object} Click
 * @property {unknown} control as for ClickGuard.see
 * @property {number} count of the clicks in its series; iOS reports 1 for every tap
 * @property {boolean} touch
 * @property {boolean} repeatable users press this control several times on purpose, like "next page"
 */

/** @type {(a: Point, b: Point) => number} */
const distance = (a, b) => Math.hypot(a.x - b.x, a.y - b.y);

export class ClickGuard {
  /** @type {(Point & {control: unknown, changedAt: number}) | undefined} */
  #rest;
  /** @type {(Point & {control: unknown, at: number}) | undefined} */
  #last;
  #scrolledAt = -Infinity;

  /**
   * Notes that the user scrolls. They then aim by moving the controls instead of the mouse.
   * @param {number} now in ms
   */
  scrolled(now) {
    this.#scrolledAt = now;
    this.#rest = undefined;
  }

  /**
   * Notes what is under the mouse.
   * @param {Point} point
   * @param {unknown} control equal as long as a click would do the same, or undefined if there is none
   * @param {number} now in ms
   */
  see(point, control, now) {
    const rest = this.#rest;
    if (now - this.#scrolledAt < SCROLL_TIME) return;
    if (!rest || distance(rest, point) > MOUSE_DRIFT) {
      this.#rest = { ...point, control, changedAt: -Infinity };
    } else if (control !== rest.control) {
      if (rest.control !== undefined) rest.changedAt = now;
      rest.control = control;
    }
  }

  /**
   * @param {Point} point
   * @param {Click} click
   * @param {number} now in ms
   */
  allows(point, { control, count, touch, repeatable }, now) {
    const last = this.#last;
    this.#last = { ...point, control, at: now };
    if (repeatable && control === last?.control) return true;
    if (touch) return !last || now - last.at >= REPEAT_TIME || distance(last, point) > FINGER_DRIFT;
    this.see(point, control, now);
    return count < 2 && now - (this.#rest?.changedAt ?? -Infinity) >= REACTION_TIME;
  }
}

/**
 * A button that acts on changing participants names the current one in data-subject.
 * @param {Element | null} target
 */
function controlAt(target) {
  const control = target?.closest(CONTROL);
  return control?.getAttribute("data-subject") || (control?.closest("label") ?? control ?? undefined);
}

/** Call this once per page. */
export function guardClicks() {
  const guard = new ClickGuard();
  /** @type {Point | undefined} */
  let mouse;
  let touch = false, pressed = false;
  function look() {
    if (mouse) guard.see(mouse, controlAt(document.elementFromPoint(mouse.x, mouse.y)), performance.now());
  }
  setInterval(look, WATCH_INTERVAL);
  addEventListener("pointermove", ({ pointerType, x, y }) => {
    mouse = pointerType === "mouse" ? { x, y } : undefined;
    look();
  }, { capture: true, passive: true });
  // Only the window's own scroll events count, because a list also scrolls by itself when it grows.
  for (const type of ["wheel", "scroll"]) {
    addEventListener(type, () => guard.scrolled(performance.now()), { passive: true });
  }
  addEventListener("pointerdown", ({ pointerType }) => {
    touch = pointerType !== "mouse";
    pressed = true;
  }, { capture: true, passive: true });
  addEventListener("click", (event) => {
    // A label repeats its click on its input, and screen readers click without a pointer.
    if (!pressed || !event.detail || !(event.target instanceof Element)) return;
    pressed = false;
    const control = controlAt(event.target), repeatable = Boolean(event.target.closest("[data-repeatable]"));
    const click = { control, count: event.detail, touch, repeatable };
    if (!control || guard.allows({ x: event.x, y: event.y }, click, performance.now())) return;
    event.preventDefault();
    event.stopImmediatePropagation();
  }, { capture: true });
}
