// The tracks that this client publishes, in one slot for each source. Slots remain after a full
// reconnect, which publishes them again.
import { Source } from "./messages.js";
import { description, enable, preferVP8 } from "./media.js";

export class Local {
  // send sends a request to the node; onEnded is called when the browser or the system ends a track.
  constructor(send, onEnded) {
    this.send = send;
    this.onEnded = onEnded;
    this.slots = new Map(); // by source: {track, muted, transceiver, cid, info, switching}
    this.publisher = null;
  }

  on(source) {
    const slot = this.slots.get(source);
    return Boolean(slot) && !slot.muted;
  }

  // attach sets a new peer connection and publishes all tracks on it.
  attach(publisher) {
    this.publisher = publisher;
    for (const [source, slot] of this.slots) {
      slot.transceiver = slot.info = null;
      this.announce(source, slot);
    }
    publisher.negotiate();
  }

  // publish publishes a track, or replaces a muted one.
  async publish(source, track) {
    track.onended = () => this.onEnded(source);
    const slot = this.slots.get(source);
    if (slot && slot.transceiver) {
      discard(slot.track, track);
      slot.track = track;
      await slot.transceiver.sender.replaceTrack(track);
      this.setMuted(source, false);
      return;
    }
    const fresh = { track, muted: false, transceiver: null, info: null };
    this.slots.set(source, fresh);
    if (this.publisher) {
      this.announce(source, fresh);
      this.publisher.negotiate();
    }
  }

  // replace switches to another device. A muted microphone remains muted.
  async replace(source, track) {
    const slot = this.slots.get(source);
    discard(slot.track, track);
    track.onended = () => this.onEnded(source);
    track.enabled = !slot.muted;
    slot.track = track;
    if (slot.transceiver) await slot.transceiver.sender.replaceTrack(track);
  }

  announce(source, slot) {
    const { request, encodings } = description(slot.track, source);
    slot.cid = request.cid;
    slot.transceiver = this.publisher.pc.addTransceiver(slot.track, {
      direction: "sendonly", streams: [new MediaStream([slot.track])], sendEncodings: encodings,
    });
    if (slot.track.kind === "video") preferVP8(slot.transceiver);
    if (source === Source.SCREEN_SHARE) slot.track.contentHint = "detail";
    this.send({ addTrack: { ...request, muted: slot.muted } });
  }

  // published handles the node's answer to an AddTrack request.
  published({ cid, track }) {
    for (const slot of this.slots.values()) {
      if (slot.cid !== cid) continue;
      slot.info = track;
      if (slot.muted !== track.muted) this.send({ mute: { sid: track.sid, muted: slot.muted } });
    }
  }

  // setMuted mutes a source. The microphone stays open, so that it can be unmuted at
  // once. The camera is closed, so that its light is off.
  setMuted(source, muted) {
    const slot = this.slots.get(source);
    if (!slot) return;
    slot.muted = muted;
    slot.track.enabled = !muted;
    if (muted && source === Source.CAMERA) {
      slot.track.onended = null;
      slot.track.stop();
      if (slot.transceiver) slot.transceiver.sender.replaceTrack(null).catch(() => {});
    }
    if (slot.info) this.send({ mute: { sid: slot.info.sid, muted } });
  }

  // mutedByNode confirms a moderator's mute, and declines an unmute, which is the user's decision. It returns the
  // source, or 0 if that was already in the requested state.
  mutedByNode({ sid, muted }) {
    for (const [source, slot] of this.slots) {
      if (slot.info?.sid !== sid) continue;
      const differs = slot.muted !== muted;
      this.setMuted(source, muted || slot.muted);
      return differs ? source : 0;
    }
    return 0;
  }

  // unpublish ends a source. The node learns it from the next offer.
  unpublish(source) {
    const slot = this.slots.get(source);
    if (!slot) return;
    this.slots.delete(source);
    slot.track.onended = null;
    slot.track.stop();
    if (slot.transceiver && this.publisher.pc.signalingState !== "closed") {
      // Rejecting the first m-line would replace the transport that all the others share (RFC 8843).
      if (slot.transceiver === this.publisher.pc.getTransceivers()[0]) slot.transceiver.direction = "inactive";
      else slot.transceiver.stop();
      this.publisher.negotiate();
    }
  }

  // unpublishedByNode ends a source that the node no longer accepts.
  unpublishedByNode(sid) {
    for (const [source, slot] of this.slots) if (slot.info && slot.info.sid === sid) this.unpublish(source);
  }

  // demand switches off encodings that nobody watches.
  demand({ trackSid, subscribedCodecs }) {
    for (const slot of this.slots.values()) {
      const codec = subscribedCodecs.find((c) => c.codec === "vp8");
      if (codec && slot.transceiver && slot.info && slot.info.sid === trackSid) {
        const { sender } = slot.transceiver;
        // Wait for each change: a sender rejects the next one before the last has ended.
        slot.switching = (slot.switching || Promise.resolve()).then(() => enable(sender, codec.qualities))
          .catch((err) => console.warn("encodings not switched", err));
      }
    }
  }

  // pending is true while the node has not confirmed a track, which a resume would then lose.
  get pending() { return [...this.slots.values()].some((s) => !s.info); }

  // publications and remute are called after a resume.
  publications() {
    return [...this.slots.values()].filter((s) => s.info).map((s) => ({ cid: s.cid, track: s.info }));
  }

  remute() {
    for (const s of this.slots.values()) if (s.info) this.send({ mute: { sid: s.info.sid, muted: s.muted } });
  }

  stop() {
    for (const { track } of this.slots.values()) {
      track.onended = null;
      track.stop();
    }
    this.slots.clear();
  }
}

function discard(old, track) {
  if (old === track) return;
  old.onended = null;
  old.stop();
}
