// The two peer connections of the protocol: one to publish (we offer) and one to subscribe (the
// node offers). Offers are numbered, and answers to older ones are ignored.
import { platform } from "../browser/platform.js";
import { DefaultStreams } from "./defaultstreams.js";
import { Target } from "./messages.js";
import { localAnswer, localOffer, offeredTracks, remoteAnswer } from "./sdp.js";

class Peer {
  constructor(iceServers, target, send, onState, options = {}) {
    this.options = options;
    this.pc = new RTCPeerConnection({ ...options, iceServers: servers(iceServers) });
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
    if (iceServers.length) this.pc.setConfiguration({ ...this.options, iceServers: servers(iceServers) });
  }

  close() { this.pc.close(); }
}

function servers(list) {
  return list.map(({ urls, username, credential }) => (username ? { urls, username, credential } : { urls }));
}

export class Publisher extends Peer {
  constructor(iceServers, send, onState, setupMs, options) {
    super(iceServers, Target.PUBLISHER, send, onState, options);
    this.setupMs = setupMs;
    this.id = 0;
    this.reliable = this.pc.createDataChannel("_reliable", { ordered: true });
    this.lossy = this.pc.createDataChannel("_lossy", { ordered: false, maxRetransmits: 0 });
    for (const c of [this.reliable, this.lossy]) c.binaryType = "arraybuffer";
  }

  // propose resolves with the first offer as a request, which can then travel with the join. The offer only takes
  // effect with begin, because gathering needs the node's ICE servers.
  propose() {
    return this.step(async () => {
      this.proposal = { type: "offer", sdp: localOffer((await this.pc.createOffer()).sdp) };
      this.asked = true;
      return { offer: { ...this.proposal, id: ++this.id } };
    });
  }

  begin() {
    this.step(() => this.proposal && this.pc.setLocalDescription(this.proposal));
  }

  // negotiate sends an offer. Without an answer to the last one it waits, except for an ICE
  // restart, because the last offer may have been lost with the socket.
  negotiate(iceRestart = false) {
    this.restarting ||= iceRestart; // until the answer, the connection's state is that of the previous node
    return this.step(async () => {
      if (this.asked && !iceRestart) {
        this.again = true;
        return;
      }
      this.again = false;
      const offer = { type: "offer", sdp: localOffer((await this.pc.createOffer({ iceRestart })).sdp) };
      await this.pc.setLocalDescription(offer);
      this.asked = true; // only now: what fails before it has no answer to wait for
      this.send({ offer: { type: "offer", sdp: offer.sdp, id: ++this.id } });
    });
  }

  answered({ sdp, id }) {
    return this.step(async () => {
      if (id && id !== this.id) return;
      this.asked = false;
      await this.remote("answer", remoteAnswer(sdp, this.setupMs));
      this.restarting = false;
      if (this.again) this.negotiate();
    });
  }
}

export class Subscriber extends Peer {
  // onTracks gets the MediaStreamTracks by sid after each offer. onData gets the
  // bytes of each packet, and whether the channel is reliable.
  constructor(iceServers, send, onState, onTracks, onData, options) {
    super(iceServers, Target.SUBSCRIBER, send, onState, options);
    this.onTracks = onTracks;
    const guarded = options?.encodedInsertableStreams && !platform.firefox;
    this.defaultStreams = guarded ? new DefaultStreams(this) : undefined;
    this.channels = new Map(); // by label
    this.pc.ondatachannel = ({ channel }) => {
      this.channels.set(channel.label, channel);
      channel.binaryType = "arraybuffer";
      channel.onmessage = ({ data }) => onData(new Uint8Array(data), channel.label === "_reliable");
    };
  }

  async answer(offer) {
    const answer = { type: "answer", sdp: localAnswer((await this.pc.createAnswer()).sdp, offer) };
    await this.pc.setLocalDescription(answer);
    return answer;
  }

  offered({ sdp, id }) {
    return this.step(async () => {
      await this.defaultStreams?.prepare(sdp);
      await this.remote("offer", sdp);
      const sids = offeredTracks(sdp);
      this.onTracks(new Map(this.pc.getTransceivers().filter(({ mid }) => sids.has(mid)).map(({ mid, receiver }) => [sids.get(mid), receiver.track])));
      const answer = await this.answer(sdp);
      this.last = { offer: { type: "offer", sdp, id }, answer: { type: "answer", sdp: answer.sdp, id } };
      this.send({ answer: this.last.answer });
    });
  }
}
