// @ts-check
// The ID of this tab, from which the server derives the participant's identity.

const KEY = "maille.tab";

/** Identifies this tab across reloads, so that a reload replaces its participant and a second tab adds one. */
export function tabID() {
  const fresh = crypto.getRandomValues(new Uint32Array(2)).join("");
  try {
    return (sessionStorage[KEY] ??= fresh);
  } catch {
    return fresh; // the browser blocks storage
  }
}

// The page also leaves the call when it is reloaded. This listener runs before that.
let unloading = false;
addEventListener("pagehide", () => { unloading = true; }, { capture: true });
addEventListener("pageshow", () => { unloading = false; });

/**
 * Makes the next join a new visit, which gets none of the chat that is written until then.
 * @returns {boolean} false if the page is only being reloaded or closed
 */
export function noteDeparture() {
  try {
    if (!unloading) sessionStorage.removeItem(KEY);
  } catch {
    // tabID is then new for each join
  }
  return !unloading;
}
