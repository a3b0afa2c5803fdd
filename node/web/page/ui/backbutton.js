// @ts-check
// Keeps the browser's Back from ending the call. It closes what is open instead, as in a phone's apps.
import { fold, openPopovers } from "./popovers.js";

/** @type {(() => void) | undefined} set during a call */
let onBack;

// This precedes the listener of an entry module, which would show another screen.
globalThis.addEventListener?.("popstate", (event) => {
  if (!onBack) return;
  event.stopImmediatePropagation();
  if (event.state?.inCall) return;
  // Chromium's Back would skip a new entry that is pushed without a gesture, but not the existing one.
  history.forward();
  onBack();
}, { capture: true });

/**
 * @param {() => void} closeOrExplain called if no dialog or menu is open
 * @param {AbortSignal} signal aborts when the call ends
 */
export function catchBack(closeOrExplain, signal) {
  if (!history.state?.inCall) history.pushState({ inCall: true }, "");
  onBack = () => {
    const dialog = [...document.querySelectorAll("dialog")].findLast(({ open }) => open), [menu] = openPopovers();
    if (dialog) dialog.close();
    else if (menu) fold(menu);
    else closeOrExplain();
  };
  signal.addEventListener("abort", () => { onBack = undefined; });
}
