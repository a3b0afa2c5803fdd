// @ts-check

/**
 * Keeps the screen on, so that a phone does not lock while its user only listens.
 * @param {AbortSignal} signal aborts when the call ends
 */
export function keepAwake(signal) {
  async function request() {
    // The browser refuses in the background and on a low battery. The meeting works without the lock.
    const lock = await navigator.wakeLock?.request("screen").catch(() => null);
    if (signal.aborted) lock?.release();
    else if (lock) signal.addEventListener("abort", () => lock.release());
  }
  document.addEventListener("visibilitychange", request, { signal }); // hiding the page releases the lock
  request();
}
