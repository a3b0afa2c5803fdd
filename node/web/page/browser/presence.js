// @ts-check
// Signs that the user is at their device.

/** A screen reader can click without a pointer or a key. */
const SIGNS = ["pointerdown", "pointermove", "keydown", "wheel", "click"];

/** On the wall clock, because performance.now() stops while the computer sleeps. */
let seenAt = Date.now();

/** Call this once per page. */
export function watchPresence() {
  seenAt = Date.now();
  for (const type of SIGNS) addEventListener(type, () => { seenAt = Date.now(); }, { capture: true, passive: true });
}

/** Returns the time since the user's last input in this page, in ms. */
export const idleTime = () => Date.now() - seenAt;
