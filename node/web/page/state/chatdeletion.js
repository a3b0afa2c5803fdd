// @ts-check
// Deletes a message for everyone who has it, with its file.
import { personOf } from "../client/participant.js";
import { removeMessage } from "./chat.js";
import { mayRetract, retract } from "./delivery.js";

/** @import { CallState } from "./call.js" */
/** @import { Message } from "./chat.js" */

/**
 * @typedef {object} Eraser
 * @property {(message: {id: string, identity: string}, file?: string) => Promise<unknown>} message one to everyone
 * @property {(id: string) => Promise<unknown> | undefined} file the user's own
 */

/**
 * @param {Readonly<CallState>} state
 * @param {Message} message
 * @param {boolean} moderates the user may delete others' messages to everyone
 */
export function mayDelete(state, message, moderates) {
  const { id, from, privacy, delivery } = message;
  if (!id || !from || delivery === "uploading" || delivery === "pending") return false;
  if (privacy) return mayRetract(state, message);
  return delivery !== "failed" && (moderates || personOf(from) === personOf(state.room.self.identity));
}

/**
 * @param {import("./callstore.js").CallStore} call
 * @param {Eraser} erase
 * @param {Message} message
 * @param {string} room in which the user has chosen it. Nodes would look for it in the one that the user is in now.
 */
export async function deleteMessage(call, erase, message, room) {
  const { key, id, from, privacy, file } = message;
  function checkRoom() {
    if (call.state.room.name === room) return;
    throw Object.assign(new Error("the room has changed"), { kind: "deleteElsewhere" });
  }
  checkRoom();
  if (privacy) {
    if (file) await erase.file(file.id); // first, because only the message has its ID for another attempt
    checkRoom();
    call.update(retract, key);
  } else {
    await erase.message({ id, identity: from }, file?.id);
    call.update(removeMessage, message);
  }
}
