// @ts-check
// Turns the data packets of a room into transitions.
import { Reader } from "../client/chat.js";
import { readNote } from "../client/chatnote.js";
import { Topic } from "../client/messages.js";
import { receiveMessage, removeMessage } from "./chat.js";
import { receiveNote } from "./delivery.js";
import { addTotals, readReaction, showReaction } from "./reactions.js";
import { addSegments, setTranscription } from "./subtitles.js";
import { readStatus } from "./transcript.js";

/** @import { DataPacket } from "../client/messages.js" */

export class Inbox {
  /** Joins the packets of a chat message. */
  #chat = new Reader();
  #call;
  #onServerMessage;

  /**
   * @param {import("./callstore.js").CallStore} call
   * @param {(topic: string, payload: any) => void} onServerMessage gets the server's JSON on other topics
   */
  constructor(call, onServerMessage) {
    this.#call = call;
    this.#onServerMessage = onServerMessage;
    call.subscribe(({ room }, before) => {
      if (room.name !== before.room.name) this.#chat = new Reader();
    });
  }

  /** @param {DataPacket} packet */
  receive(packet) {
    const call = this.#call, { participantIdentity: from, user, transcription } = packet;
    const message = this.#chat.read(packet);
    if (message) return call.update(receiveMessage, message);
    const note = readNote(packet);
    if (note) return call.update(receiveNote, { identity: from }, note);
    if (transcription) {
      return call.update(addSegments, transcription.transcribedParticipantIdentity, transcription.segments);
    }
    // The node adds the sender to every packet of a client.
    if (user && !from) return this.#receiveFromServer(user.topic ?? "", user.payload);
    const reaction = user && !user.topic && readReaction(user.payload);
    if (reaction) call.update(showReaction, from, reaction);
  }

  /**
   * @param {string} topic
   * @param {Uint8Array} bytes
   */
  #receiveFromServer(topic, bytes) {
    const call = this.#call, payload = parse(bytes);
    if (!payload) return;
    if (topic === Topic.TRANSCRIPTION) call.update(setTranscription, readStatus(payload));
    else if (topic === Topic.CHAT_DELETED) call.update(removeMessage, payload);
    else if (topic) this.#onServerMessage(topic, payload);
    else if (payload.type === "reactionTotals") call.update(addTotals, payload.data ?? {});
  }
}

/**
 * @param {Uint8Array} bytes limited by the size of a data channel's message
 * @returns {any} null unless they are JSON. The server API lets applications send anything.
 */
function parse(bytes) {
  try {
    return JSON.parse(new TextDecoder().decode(bytes));
  } catch {
    return null;
  }
}
