// @ts-check
// The page's side of end-to-end encryption: it attaches the worker to every sender and receiver, and passes messages
// between the worker and the session. No key leaves the worker.
import { Topic } from "../messages.js";
import { NO_KEY } from "./status.js";

/** @import { Note, Peer } from "../chatnote.js" */
/** @import { DataPacket, DataPacketInit } from "../messages.js" */
/** @import { Input, Output, Start } from "./worker.js" */

/**
 * @typedef {object} Handlers
 * @property {(packet: DataPacketInit) => void} send a message of the key agreement, which may get lost
 * @property {(id: string, packets: DataPacketInit[] | null) => void} sealed a chat message; null if it cannot be sent
 * @property {(message: import("./sealedchat.js").Opened) => void} opened a chat message
 * @property {(from: Peer, note: Note) => void} noted
 * @property {() => void} changed status or missed
 * @property {() => void} keyframe the videos that the page sends need one
 * @property {() => void} failed the worker has stopped, so nothing is sent or played any more
 */

/** Those that framing.js knows. */
const VIDEO_CODECS = ["video/vp8", "video/vp9", "video/av1"];
/** In ms. The worker reports every second. Checks are counted, because a sleeping computer makes none. */
const CHECK_INTERVAL = 2000, SILENT_CHECK_LIMIT = 5;

const SEAT_FIELDS = /** @type {const} */ (["identity", "name", "joinedAtMs", "role"]);

/** @type {(participant: import("../participant.js").Participant) => import("./members.js").Seat} */
const seatOf = ({ identity, name, joinedAtMs, role }) => ({ identity, name, joinedAtMs, role });

/** @param {string} mimeType of a video codec */
export const isEncryptable = (mimeType) => VIDEO_CODECS.includes(mimeType.toLowerCase());

/** @param {import("./sealedchat.js").Copy} copy */
const packetOf = ({ payload, reader }) =>
  ({ user: { topic: Topic.SEALED_CHAT, payload }, ...reader && { destinationIdentities: [reader] } });

export class Encryption {
  status = NO_KEY;
  /** Counts the chat messages of this room that could not be decrypted. */
  missed = 0;
  /** @type {Handlers | undefined} */
  on;
  /** @type {WeakMap<RTCRtpSender | RTCRtpReceiver, number>} */
  #ids = new WeakMap();
  #lastID = 0;
  #room = "";
  /** @type {import("./room.js").Presence | undefined} the last that the worker was told */
  #presence;
  /** @type {Record<string, string>} the last input of each type that describes a state, in JSON */
  #posted = {};
  #silentChecks = 0;
  #closed = false;
  #watchdog;
  #worker;

  /**
   * Resolves when the worker has made its keys.
   * @param {Worker} worker that runs worker.js
   * @param {Omit<Start, "type">} start
   * @returns {Promise<Encryption>} its owner must close it
   */
  static start(worker, start) {
    return new Promise((resolve, reject) => {
      /** @param {string} reason */
      const abandon = (reason) => {
        worker.terminate();
        reject(new Error(reason));
      };
      worker.onerror = () => abandon("the encryption worker has not loaded");
      worker.onmessage = (/** @type {MessageEvent<Output>} */ { data }) =>
        (data.type === "failed" ? abandon(data.reason) : resolve(new Encryption(worker)));
      worker.postMessage({ type: "start", ...start });
    });
  }

  /** @param {Worker} worker */
  constructor(worker) {
    this.#worker = worker;
    worker.onmessage = ({ data }) => this.#receive(data);
    worker.onerror = ({ message }) => this.#fail(message);
    this.#watchdog = setInterval(() => {
      this.#silentChecks++;
      if (this.#silentChecks > SILENT_CHECK_LIMIT) this.#fail("it does not answer");
    }, CHECK_INTERVAL);
  }

  /** Whether the worker still runs. It can have failed while the user was in the waiting room. */
  get running() { return !this.#closed; }

  /** @param {Output} output */
  #receive(output) {
    const { on } = this;
    this.#silentChecks = 0;
    if (output.type === "failed") return this.#fail(output.reason);
    if (output.type === "keyframe") return on?.keyframe();
    const current = "room" in output && output.room === this.#room;
    if (output.type === "sealed") {
      return on?.sealed(output.id, output.copies && current ? output.copies.map(packetOf) : null);
    }
    if (!current && output.type !== "status") return undefined; // an earlier room's list was in use until now
    if (output.type === "opened") return on?.opened(output.message);
    if (output.type === "noted") return on?.noted(output.from, output.note);
    if (output.type === "keys") {
      return on?.send({ destinationIdentities: output.to, user: { topic: Topic.KEYS, payload: output.payload } });
    }
    if (output.type === "status") this.status = output.status;
    else this.missed++;
    return on?.changed();
  }

  /** @param {string} reason */
  #fail(reason) {
    if (this.#closed) return;
    console.error("the encryption worker has failed:", reason);
    this.on?.failed();
    this.close();
  }

  /** @param {Input} input */
  #post(input) { this.#worker.postMessage(input); }

  /** @param {Input} input */
  #postIfChanged(input) {
    const text = JSON.stringify(input);
    if (this.#posted[input.type] !== text) this.#post(input);
    this.#posted[input.type] = text;
  }

  /**
   * It must be called in the task that creates the sender or the receiver. Otherwise frames can bypass the worker.
   * @param {RTCRtpSender | RTCRtpReceiver} endpoint
   * @param {string} kind
   */
  protect(endpoint, kind) {
    if (this.#ids.has(endpoint)) return;
    const id = ++this.#lastID, sends = endpoint instanceof RTCRtpSender;
    endpoint.transform = new RTCRtpScriptTransform(this.#worker, { id, kind, sends });
    this.#ids.set(endpoint, id);
  }

  /**
   * Tells the worker the codecs as the browser has negotiated them.
   * @param {(RTCRtpSender | RTCRtpReceiver)[]} endpoints all of the session
   */
  negotiated(endpoints) {
    const codecs = endpoints.flatMap((endpoint) => {
      const id = this.#ids.get(endpoint), { codecs: list = [] } = id ? endpoint.getParameters() : {};
      const types = list.map(({ payloadType, mimeType }) => [payloadType, mimeType.toLowerCase()]);
      return id ? [[id, Object.fromEntries(types)]] : [];
    });
    this.#postIfChanged({ type: "codecs", codecs: Object.fromEntries(codecs) });
  }

  /**
   * Tells the worker on whose tile each video is shown.
   * @param {RTCRtpReceiver[]} receivers
   * @param {ReadonlyMap<string, MediaStreamTrack>} media by sid
   * @param {import("../roster.js").Roster} roster
   */
  assignVideos(receivers, media, roster) {
    const ids = new Map(receivers.map((receiver) => [receiver.track, this.#ids.get(receiver)]));
    const owners = new Map();
    for (const { identity, name, tracks } of roster.participants.values()) {
      for (const track of tracks.map(({ sid }) => media.get(sid))) {
        const id = track?.kind === "video" && ids.get(track);
        if (id) owners.set(id, owners.has(id) ? null : { identity, name }); // a video on two tiles belongs to neither
      }
    }
    this.#postIfChanged({ type: "owners", owners: Object.fromEntries(owners) });
  }

  /**
   * @param {string} name of the room
   * @param {import("../roster.js").Roster} roster
   * @param {boolean} connected
   */
  observe(name, { self, participants, count }, connected) {
    if (name !== this.#room) {
      Object.assign(this, { status: { ...NO_KEY, locked: this.status.locked }, missed: 0 });
      this.#room = name;
      this.#presence = undefined;
    }
    const seats = [...participants.values()].map(seatOf), last = this.#presence;
    const same = last?.seats.length === seats.length && last.count === count && last.connected === connected
      && last.seats.every((seat, i) => SEAT_FIELDS.every((field) => seat[field] === seats[i][field]));
    if (same) return;
    this.#presence = { seats, count, connected };
    this.#post({ type: "room", name, self: { identity: self.identity, name: self.name }, presence: this.#presence });
  }

  /**
   * @param {string} identity
   * @param {boolean} removed by a host, also to the waiting room
   */
  departed(identity, removed) {
    this.#post({ type: "departed", identity, removed });
    this.#presence = undefined;
  }

  /** @param {import("./orders.js").Decision} decision of the user's */
  decide(decision) { this.#post({ type: "decide", decision }); }

  /** @param {boolean} on the user compares the security code */
  compare(on) { this.#post({ type: "compare", on }); }

  /** @param {import("../outbox.js").Outgoing} message */
  write(message) { this.#post({ type: "write", message }); }

  /**
   * @param {Peer} to
   * @param {Note} note
   */
  note(to, note) { this.#post({ type: "note", to, note }); }

  /**
   * @param {DataPacket} packet
   * @returns {boolean} whether the page may use it. Chat and subtitles in the clear could be the node's invention.
   */
  filter({ participantIdentity: from, user }) {
    if (user?.topic === Topic.KEYS) this.#post({ type: "keys", from, payload: user.payload });
    else if (user?.topic === Topic.SEALED_CHAT) this.#post({ type: "read", from, payload: user.payload });
    else if (user) return from ? !user.topic : user.topic?.startsWith("maille.") ?? true;
    return false;
  }

  close() {
    this.#closed = true;
    clearInterval(this.#watchdog);
    this.#worker.terminate();
  }
}
