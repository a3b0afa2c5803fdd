// @ts-check
// The checkbox "several people share this microphone" in the transcript panel.
import { byId } from "./dom.js";
import { t } from "./i18n.js";
import { RoomMicrophone } from "./roommicrophone.js";

export class RoomMicrophoneField {
  #box = /** @type {HTMLInputElement} */ (byId("room-microphone"));
  #microphone;
  #notice;

  /**
   * @param {string} room
   * @param {{draw: () => void, notice: (text: string) => void, signal: AbortSignal}} meeting
   */
  constructor(room, meeting) {
    this.#microphone = new RoomMicrophone(room);
    this.#notice = meeting.notice.bind(meeting);
    this.#box.addEventListener("change", () => {
      this.#microphone.choose(this.#box.checked);
      meeting.draw();
    }, { signal: meeting.signal });
  }

  /** @param {Parameters<RoomMicrophone["follow"]>[0]} session */
  draw(session) {
    const changedByHost = this.#microphone.follow(session, Date.now()), { marked } = this.#microphone;
    if (changedByHost) this.#notice(t(marked ? "roomMicrophoneOn" : "roomMicrophoneOff"));
    this.#box.checked = marked;
    byId("room-microphone-field").hidden = !session.transcription.roomMicrophones;
  }
}
