// @ts-check
// Draws the mounted views after a store has changed, and looks after the keyboard focus.
import { observeStores } from "../state/store.js";
import { patchChildren } from "./patch.js";

/** @import { Child } from "./elements.js" */
/** @import { Drawn, Pass } from "./patch.js" */

/** In ms: a burst of changes is drawn once. It is a timer, because a background tab gets no animation frames. */
const DRAW_INTERVAL = 20;

/** @type {Set<{parent: Element, view: () => Child, drawn: Drawn[], escape: Pass["escape"]}>} */
const mounts = new Set();
let timer = 0, drawing = false;

function drawSoon() {
  if (mounts.size) timer ||= setTimeout(draw, DRAW_INTERVAL);
}
observeStores(drawSoon);

/**
 * Draws a view at the end of an element, now and after every change of a store.
 * @param {Element} parent
 * @param {() => Child} view only reads state: it changes nothing and sends no request
 * @param {{signal?: AbortSignal, escape?: Pass["escape"]}} [options] the signal removes the view
 */
export function mount(parent, view, { signal, escape } = {}) {
  if (signal?.aborted) return;
  const mounted = { parent, view, drawn: /** @type {Drawn[]} */ ([]), escape };
  mounts.add(mounted);
  signal?.addEventListener("abort", () => {
    mounts.delete(mounted);
    patchChildren(parent, mounted.drawn, [], { hooks: [], handle });
  });
  draw();
}

/**
 * The user's own action is drawn immediately.
 * @type {Pass["handle"]}
 */
function handle(handler, event) {
  handler?.(event);
  // A draw would reset a checkbox or a select between its first event and the one that reports its new value.
  const { type, target } = event;
  const choice = target instanceof Element && target.matches("select, [type=checkbox], [type=radio]");
  if (choice && (type === "click" || type === "input")) return;
  if (timer || type === "change") draw();
}

/** Draws before anything else can happen, but only once for all that an event has changed. */
export function drawAfterEvent() {
  queueMicrotask(() => timer && draw());
}

/**
 * Draws now. If the element with the focus disappears, the focus goes to a new one with its ID, or else to the nearest
 * fallback: an element names those for itself and its descendants in data-focus-fallback, as a list of IDs.
 */
export function draw() {
  if (drawing) return drawSoon();
  clearTimeout(timer);
  timer = 0;
  drawing = true;
  const focused = document.activeElement === document.body ? null : document.activeElement;
  const fallbacks = fallbacksOf(focused), hooks = /** @type {Pass["hooks"]} */ ([]);
  for (const mounted of mounts) {
    const { parent, view, drawn, escape } = mounted;
    guarded(() => { mounted.drawn = patchChildren(parent, drawn, [view()], { hooks, handle, escape }); });
  }
  hooks.forEach(guarded);
  drawing = false;
  const lost = focused && (document.activeElement === document.body || !isShown(document.activeElement));
  if (lost) [focused, ...[focused.id, ...fallbacks].map(byId)].find(isShown)?.focus({ preventScroll: true });
}

/** @param {() => void} step its error must not stop the other views, which have the mute button */
function guarded(step) {
  try {
    step();
  } catch (err) {
    reportError(err);
  }
}

/** @param {Element | null} element */
function fallbacksOf(element) {
  const ids = [];
  for (let e = element; e; e = e.parentElement) ids.push(...e.getAttribute("data-focus-fallback")?.split(" ") ?? []);
  return ids;
}

/** @param {string} id */
const byId = (id) => (id ? document.getElementById(id) : null);

/**
 * Unlike getClientRects, checkVisibility needs no layout. Safari has it from 17.4.
 * @param {Element | null} element
 * @returns {element is HTMLElement}
 */
const isShown = (element) => Boolean(element && (element.checkVisibility?.() ?? element.getClientRects().length));

/**
 * Draws, and gives the focus to the first of these elements that is shown.
 * @param {string[]} ids
 */
export function focus(...ids) {
  if (drawing) return queueMicrotask(() => focus(...ids));
  draw();
  ids.map(byId).find(isShown)?.focus();
}
