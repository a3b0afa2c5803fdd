// @ts-check
// Closes popovers on a tap outside them, which Safari on iOS 17 does not do by itself.
import { fold } from "../dom.js";

/** @returns {HTMLElement[]} */
export const openPopovers = () =>
  "showPopover" in HTMLElement.prototype ? [.../** @type {NodeListOf<HTMLElement>} */ (
    document.querySelectorAll(":popover-open"))] : [];

/** Call this once per page. */
export function dismissPopovers() {
  addEventListener("pointerdown", ({ target }) => {
    if (!(target instanceof Element)) return;
    const invoked = target.closest("button")?.popoverTargetElement; // its click closes the popover
    for (const popover of openPopovers()) if (popover !== invoked && !popover.contains(target)) fold(popover);
  });
}
