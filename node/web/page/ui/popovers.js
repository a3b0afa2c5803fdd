// @ts-check
// Popovers. The browser knows whether one is open, so the state does not.
import { focus } from "./render.js";

/**
 * Closes a popover. Browsers without the Popover API always show it.
 * @param {HTMLElement} popover
 */
export function fold(popover) {
  if ("hidePopover" in popover && popover.matches(":popover-open")) popover.hidePopover();
}

/** @returns {HTMLElement[]} */
export const openPopovers = () =>
  "showPopover" in HTMLElement.prototype ? [.../** @type {NodeListOf<HTMLElement>} */ (
    document.querySelectorAll(":popover-open"))] : [];

/** Closes popovers on a tap outside them, which Safari on iOS 17 does not do by itself. Call this once per page. */
export function dismissPopovers() {
  addEventListener("pointerdown", ({ target }) => {
    if (!(target instanceof Element)) return;
    const invoked = target.closest("button")?.popoverTargetElement; // its click closes the popover
    for (const popover of openPopovers()) if (popover !== invoked && !popover.contains(target)) fold(popover);
  });
}

/**
 * The handler of a popover's beforetoggle. The browser only returns the focus to the element that had it, and a resize
 * can have replaced the popover's button.
 * @param {ToggleEvent & {currentTarget: HTMLElement}} event
 */
export function returnFocus({ currentTarget: popover, newState }) {
  if (newState !== "closed" || !popover.matches(":focus-within")) return;
  const buttons = [...document.querySelectorAll(`[popovertarget="${popover.id}"][id]`)];
  if (buttons.length === 1) focus(buttons[0].id, "more");
}
