// An application on the unmodified livekit-client. It records the events of bench/robustness/history.
import { mediaNode, rosterEntry } from "./roster.mjs";

const LK = window.LivekitClient;
const CHAT_INTERVAL_MS = 400;
const FRAME_INTERVAL_MS = 250;
const JOIN_RETRY_MS = 1000;
const MEDIA_WINDOW_MS = 700;
const DISCONNECTED = 3; // ParticipantInfo.State

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const nodeName = (serverInfo) => serverInfo?.nodeId.replace(/^ND_/, "");
const decode = (bytes) => new TextDecoder().decode(bytes);

const capture = {
  // The fake device beeps twice a second. Audio processing would only cost CPU time.
  async microphone() {
    const audio = { echoCancellation: false, noiseSuppression: false, autoGainControl: false, channelCount: 1 };
    return (await navigator.mediaDevices.getUserMedia({ audio })).getAudioTracks()[0];
  },
  camera() {
    const canvas = Object.assign(document.createElement("canvas"), { width: 96, height: 54 });
    const context = canvas.getContext("2d");
    const [track] = canvas.captureStream().getVideoTracks();
    const timer = setInterval(() => {
      if (track.readyState === "ended") clearInterval(timer);
      context.fillStyle = `hsl(${(Date.now() / 20) % 360} 60% 50%)`;
      context.fillRect(0, 0, canvas.width, canvas.height);
    }, FRAME_INTERVAL_MS);
    return track;
  },
};

/** Returns whether frames or audible samples of a publication are being decoded. */
async function decodes(publication) {
  const progress = async () => {
    const stats = await publication.track?.receiver?.getStats();
    const inbound = [...(stats?.values() ?? [])].find(({ type }) => type === "inbound-rtp");
    return inbound?.framesDecoded ?? inbound?.totalAudioEnergy;
  };
  const before = await progress();
  await sleep(MEDIA_WINDOW_MS);
  return (await progress()) > before + 1e-4;
}

class Participant {
  #room;
  #names;
  #session = null;
  #open = false;
  #sequence = 0;
  #messages = 0;
  #publishing = new Set();
  #chatting = true;
  #chatted;
  /** The data channel's node. If signalling stalls after a resume, that is still the previous one. */
  #channelNode;
  /** Collected by the test. */
  events = [];

  record(kind, fields) {
    if (this.#open) this.events.push({ at: Date.now(), kind, ...this.#names, ...this.#session, ...fields });
  }

  /** Notes that the session's node has answered the publisher's offer. */
  answered() {
    this.#channelNode = this.#session?.node;
  }

  transmitted(id) {
    this.record("transmitted", { id, node: this.#channelNode });
  }

  /** Joins, retrying like a user would, and publishes the given sources. */
  async join({ page, identity, url, token, singlePeerConnection, sources }) {
    this.#names = { page, identity };
    this.#open = true;
    this.record("opened");
    while (this.#open) {
      this.#room = new LK.Room({ singlePeerConnection });
      try {
        await this.#observe(this.#room).connect(url, token);
        this.#chatted = this.#chat();
        await Promise.all(sources.map((source) => this.publish(source)));
        return;
      } catch (err) {
        this.record("interrupted", { reason: String(err) });
        this.#endSession();
        if (err.reason === LK.ConnectionErrorReason.NotAllowed) this.#close("refused");
        await sleep(JOIN_RETRY_MS);
      }
    }
  }

  #observe(room) {
    let since = Date.now();
    let connected = false;
    room.engine
      .on("signalConnected", (join) => {
        if (join.participant.state === DISCONNECTED) return;
        this.#session = { sid: join.participant.sid, room: join.room.name, roomSid: join.room.sid, node: nodeName(join.serverInfo) };
        this.#sequence = 0;
        this.#channelNode = this.#session.node; // the answer can precede this event
        this.record("joined", { since });
      })
      .on("resuming", () => this.record("interrupted"))
      // The SDK stores the new server info after it has emitted the event.
      .on("signalResumed", () => queueMicrotask(() => {
        this.#session.node = nodeName(room.engine.latestJoinResponse.serverInfo);
        this.record("resumed");
      }))
      .on("participantUpdate", (participants) => this.#followHandover(participants))
      .on("restarting", () => {
        since = Date.now();
        this.#endSession();
      });
    return room
      .on("connected", () => (connected = true))
      .on("trackSubscribed", (track) => track.kind === "audio" && track.attach())
      .on("dataReceived", (payload) => this.#session && this.record("received", { id: decode(payload) }))
      .on("disconnected", (code) => {
        // The SDK gives no reason when its token is rejected or it runs out of attempts.
        const reason = LK.DisconnectReason[code] ?? "refused";
        if (connected || ["ROOM_DELETED", "PARTICIPANT_REMOVED"].includes(reason)) this.#close(reason);
      });
  }

  /** An entry node can repeat a resume on another node (node/join/handover.go), without a second ReconnectResponse. */
  #followHandover(participants) {
    const self = participants.find(({ sid }) => sid === this.#session?.sid);
    const node = self && mediaNode(self);
    if (!node || node === this.#session.node) return;
    this.#session.node = node;
    this.record("resumed", { reason: "handover" });
  }

  #endSession() {
    if (this.#session) this.record("ended");
    this.#session = null;
  }

  /** Records that the user leaves, and returns whether the page was used. The SDK disconnects when the page unloads. */
  leave() {
    this.#close("user");
    return Boolean(this.#room);
  }

  #close(reason) {
    if (!this.#open) return;
    this.#endSession();
    this.record("closed", { reason });
    this.#open = false;
  }

  async #chat() {
    for (; this.#open && this.#chatting; await sleep(CHAT_INTERVAL_MS)) await this.#say();
  }

  /** Sends a last message, which shows that the data channels still work. */
  async stopChat() {
    this.#chatting = false;
    await this.#chatted;
    await this.#say();
  }

  async #say() {
    // The SDK never sends the messages that it defers during a full reconnect.
    if (!this.#session || (this.#room.engine.attemptingReconnect && this.#sequence === 0)) return;
    const sent = { id: `message:${this.#names.page}:${++this.#messages};`, seq: ++this.#sequence };
    this.record("sent", sent);
    await this.#room.localParticipant.publishData(new TextEncoder().encode(sent.id), { reliable: true }).catch(console.warn);
  }

  #publication(source) {
    return this.#room?.localParticipant.getTrackPublication(source);
  }

  async publish(source) {
    if (!this.#session || this.#publication(source) || this.#publishing.has(source)) return;
    this.#publishing.add(source);
    await this.#room.localParticipant.publishTrack(await capture[source](), { source, simulcast: false, dtx: false, red: false }).catch(console.warn);
    if (source === "microphone") this.record("unmuted");
    this.#publishing.delete(source);
  }

  async togglePublication(source) {
    const track = this.#publication(source)?.track;
    await (track ? this.#room.localParticipant.unpublishTrack(track) : this.publish(source));
  }

  async toggleMute() {
    const microphone = this.#publication("microphone");
    if (microphone?.isMuted) this.record("unmuted");
    await (microphone?.isMuted ? microphone.unmute() : microphone?.mute());
  }

  /** Returns the current session and its microphone, if any. */
  session() {
    return { ...this.#session, track: this.#publication("microphone")?.trackSid };
  }

  /** Returns whether the SDK has finished connecting. */
  settled() {
    return !this.#open || (this.#room.state === "connected" && !this.#room.engine.attemptingReconnect && !this.#room.engine.pendingReconnect);
  }

  /** Returns a view event, or null if the page is closed. */
  async view() {
    if (!this.#open) return null;
    const room = this.#room;
    const [hears, errors] = [[], []];
    await Promise.all([...room.remoteParticipants.values()].flatMap((p) => p.getTrackPublications().map(async (publication) => {
      const decoded = await decodes(publication);
      if (publication.kind === "audio" && decoded) hears.push(p.identity);
      if (publication.kind === "video" && !decoded) errors.push(`decodes no frames of ${p.identity}`);
    })));
    if (room.state !== "connected") errors.push(room.state);
    const participants = [room.localParticipant, ...room.remoteParticipants.values()].map((p) =>
      rosterEntry(p, p.getTrackPublications().map((t) => ({ sid: t.trackSid, audio: t.kind === "audio", muted: t.isMuted }))));
    return { kind: "view", ...this.#names, ...this.#session, roomSid: room.roomInfo?.sid, value: room.metadata, participants, hears, error: errors.join(", ") };
  }
}

LK.setLogLevel("warn");
window.participant = new Participant();

const { send } = RTCDataChannel.prototype;
RTCDataChannel.prototype.send = function (packet) {
  send.call(this, packet);
  const [id] = decode(packet).match(/message:\w+:\d+;/) ?? [];
  if (id) window.participant.transmitted(id);
};

// Before an ICE restart, the SDK settles an unanswered offer with the previous answer. That fails if the offer adds an m-line.
const { setRemoteDescription } = RTCPeerConnection.prototype;
RTCPeerConnection.prototype.setRemoteDescription = function (description) {
  const previous = description.sdp === this.remoteDescription?.sdp;
  if (description.type === "answer" && !previous) window.participant.answered();
  return setRemoteDescription.call(this, description).catch((err) => {
    if (previous) window.participant.record("aborted", { reason: String(err) });
    throw err;
  });
};
