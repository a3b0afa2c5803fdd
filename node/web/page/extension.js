// @ts-check
// How another page starts the lobby and its calls.
export { startEncryption, supportsEncryption } from "./browser/encryption.js";
export { Lobby } from "./lobby.js";
export { startPage } from "./page.js";

/**
 * @typedef {import("./call.js").Call} Call
 * @typedef {import("./call.js").Feature} Feature
 * @typedef {import("./lobby.js").Admission} Admission
 * @typedef {import("./media/capture.js").Capture} Capture
 * @typedef {import("./media/controller.js").Renewal} Renewal
 */
