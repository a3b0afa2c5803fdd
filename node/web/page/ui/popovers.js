// @ts-check
// Popovers. The browser knows whether one is open, so the state does not.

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
