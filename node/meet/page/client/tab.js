// @ts-check
// What this tab remembers across a reload and a sign-in.
import { isEncrypted, meetingIn, screenPath } from "./links.js";

const KEY = "maille.tab", RETURN_KEY = "maille.return";

/**
 * The server derives the participant's identity from this ID, so that a reload replaces its participant and a second
 * tab adds one.
 */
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

/** After a sign-in, a node chooses the page. It must not exchange an encrypted meeting for one that it can read. */
export function noteSignIn() {
  try {
    if (isEncrypted(meetingIn(location.pathname))) sessionStorage.setItem(RETURN_KEY, screenPath(location));
  } catch {
    // the link in the address bar still shows the mode
  }
}

/** @returns {string | null} once, the screen of the encrypted meeting from which the user has left to sign in */
export function takeReturnPath() {
  try {
    const path = sessionStorage.getItem(RETURN_KEY);
    sessionStorage.removeItem(RETURN_KEY);
    return path;
  } catch {
    return null;
  }
}
