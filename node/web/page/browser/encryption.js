// @ts-check
// Whether this browser can take part in an end-to-end encrypted meeting, and the start of its worker.
import { Encryption } from "../client/encryption/encryption.js";
import { loadAsset } from "./assets.js";
import { platform } from "./platform.js";

/** The first version that reports a frame's payload type. */
const FIRST_FIREFOX = 145;

/** @returns {Promise<boolean>} false in a page without HTTPS too, which has no WebCrypto */
export async function supportsEncryption() {
  if (!("RTCRtpScriptTransform" in globalThis) || (platform.firefox && platform.firefox < FIRST_FIREFOX)) return false;
  try {
    await crypto.subtle.generateKey("Ed25519", false, ["sign"]);
    await crypto.subtle.generateKey("X25519", false, ["deriveBits"]);
    return true;
  } catch {
    return false;
  }
}

/**
 * Makes the keys for one call.
 * @param {string} meeting the ID in the link
 */
export function startEncryption(meeting) {
  const libraries = "effects" in document.body.dataset ? `${location.origin}/assets/libraries/` : "";
  return loadAsset("cipher.js", (url) => Encryption.start(new Worker(url, { type: "module" }), { meeting, libraries }));
}
