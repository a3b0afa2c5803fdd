// @ts-check
// The views of the call that another page may draw, and the shapes of what it adds to the lobby and the call.
export { backgrounds } from "../media/effects/backgrounds.js";
export { messageView, saveChat } from "./call/chat.js";
export { clearNotice } from "./call/encryption.js";
export { panelToggle, sidePanel } from "./call/panel.js";

/**
 * @typedef {import("./call/cards.js").Card} Card
 * @typedef {import("./call/people.js").Action} Action
 * @typedef {import("./call/screen.js").CallParts} CallParts
 * @typedef {import("./lobby.js").LobbyParts} LobbyParts
 */
