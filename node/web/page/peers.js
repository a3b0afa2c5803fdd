// The two peer connections of the protocol: one to publish (we offer) and one to subscribe (the
// node offers). Offers are numbered, and answers to older ones are ignored.
import { Target } from "./messages.js";

class Peer {
  constructor(iceServers, target, send, onState) {
    this.pc = new RTCPeerConnection({ iceServers: servers(iceServers) });
    this.send = send;
    this.target = target;
    this.waiting = []; // candidates that came before the description
    this.steps = Promise.resolve();
    this.pc.onicecandidate = ({ candidate }) => {
      if (candidate) this.send({ trickle: { candidateInit: JSON.stringify(candidate), target } });
    };
    this.pc.onconnectionstatechange = () => onState(this.pc.connectionState);
  }

  // step runs changes of the SDP one after the other.
  step(change) {
    this.steps = this.steps.then(change).catch((err) => {
      if (this.pc.signalingState !== "closed") console.warn("negotiation failed", err);
    });
    return this.steps;
  }

  candidate(init) {
    if (this.pc.remoteDescription) return this.step(() => this.pc.addIceCandidate(init));
    this.waiting.push(init);
    return undefined;
  }

  async remote(type, sdp) {
    await this.pc.setRemoteDescription({ type, sdp });
    for (const init of this.waiting.splice(0)) await this.pc.addIceCandidate(init);
  }

  configure(iceServers) {
    if (iceServers.length) this.pc.setConfiguration({ iceServers: servers(iceServers) });
  }

  close() { this.pc.close(); }
}

function servers(list) {
  return list.map(({ urls, username, credential }) => (username ? { urls, username, credential } : { urls }));
}

export class Publisher extends Peer {
  constructor(iceServers, send, onState) {
    super(iceServers, Target.PUBLISHER, send, onState);
    this.id = 0;
    this.reliable = this.pc.createDataChannel("_reliable", { ordered: true });
    this.lossy = this.pc.createDataChannel("_lossy", { ordered: false, maxRetransmits: 0 });
    for (const c of [this.reliable, this.lossy]) c.binaryType = "arraybuffer";
  }

  // negotiate sends an offer. Without an answer to the last one it waits, except for an ICE
  // restart, because the last offer may have been lost with the socket.
  negotiate(iceRestart = false) {
    return this.step(async () => {
      if (this.asked && !iceRestart) {
        this.again = true;
        return;
      }
      this.again = false;
      const offer = await this.pc.createOffer({ iceRestart });
      await this.pc.setLocalDescription(offer);
      this.asked = true; // only now: what fails before it has no answer to wait for
      this.send({ offer: { type: "offer", sdp: offer.sdp, id: ++this.id } });
    });
  }

  answered({ sdp, id }) {
    return this.step(async () => {
      if (id && id !== this.id) return;
      this.asked = false;
      await this.remote("answer", sdp);
      if (this.again) this.negotiate();
    });
  }
}

export class Subscriber extends Peer {
  // onTrack gets the track sid, the participant sid and the MediaStreamTrack. onData gets the
  // bytes of each packet, and whether the channel is reliable.
  constructor(iceServers, send, onState, onTrack, onData) {
    super(iceServers, Target.SUBSCRIBER, send, onState);
    this.mids = {};
    this.channels = new Map(); // by label
    this.pc.ontrack = ({ track, streams, transceiver }) => {
      // The stream is called "participant|track"; older forms name the track elsewhere.
      const [participant = "", part = ""] = (streams[0] ? streams[0].id : "").split("|");
      // A reused m-line keeps the ID of its first track.
      const sid = [part, this.mids[transceiver.mid], track.id].find((s) => s && s.startsWith("TR_"));
      if (sid) onTrack(sid, participant, track);
    };
    this.pc.ondatachannel = ({ channel }) => {
      this.channels.set(channel.label, channel);
      channel.binaryType = "arraybuffer";
      channel.onmessage = ({ data }) => onData(new Uint8Array(data), channel.label === "_reliable");
    };
  }

  offered({ sdp, id, midToTrackId }) {
    return this.step(async () => {
      this.mids = midToTrackId;
      await this.remote("offer", sdp);
      const answer = await this.pc.createAnswer();
      await this.pc.setLocalDescription(answer);
      this.last = { offer: { type: "offer", sdp, id }, answer: { type: "answer", sdp: answer.sdp, id } };
      this.send({ answer: this.last.answer });
    });
  }
}
