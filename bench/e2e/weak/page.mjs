// The browser's side of the weak-connection table. livekit-client is unmodified; only the ICE candidates that
// reach the browser's RTCPeerConnection are replaced, so that all media crosses the emulated link.
/* global LivekitClient, relayPort */

const connections = [];
const frames = [];
let room;

/** Returns the candidate with the relay's address, or null for one that the relay cannot carry. */
async function relayed(candidate) {
  const fields = candidate.split(" ");
  if (fields[2]?.toLowerCase() !== "udp") return null;
  fields.splice(4, 2, "127.0.0.1", await relayPort(fields[4], Number(fields[5])));
  return fields.join(" ");
}

window.RTCPeerConnection = class extends RTCPeerConnection {
  constructor(config) {
    super({ ...config, iceServers: [] });
    connections.push(this);
    // A server that knew the browser's own addresses would bypass the relay.
    this.addEventListener("icecandidate", (event) => event.stopImmediatePropagation());
  }

  setConfiguration(config) {
    super.setConfiguration({ ...config, iceServers: [] });
  }

  async createOffer(options) {
    return withoutCandidates(await super.createOffer(options));
  }

  async createAnswer(options) {
    return withoutCandidates(await super.createAnswer(options));
  }

  async addIceCandidate({ candidate, sdpMid, sdpMLineIndex }) {
    candidate = await relayed(candidate);
    if (candidate) await super.addIceCandidate({ candidate, sdpMid, sdpMLineIndex });
  }

  async setRemoteDescription({ type, sdp }) {
    const lines = await Promise.all(sdp.split("\r\n").map((line) => (line.startsWith("a=candidate:") ? relayed(line) : line)));
    return super.setRemoteDescription({ type, sdp: lines.filter((line) => line !== null).join("\r\n") });
  }
};

const withoutCandidates = ({ type, sdp }) => ({ type, sdp: sdp.replace(/^a=candidate:.*\r\n/gm, "") });

async function recordFrames(track) {
  for await (const frame of new MediaStreamTrackProcessor({ track, maxBufferSize: 10 }).readable) {
    frames.push({ at: Date.now(), height: frame.displayHeight });
    frame.close();
  }
}

const statsTypes = ["inbound-rtp", "outbound-rtp", "remote-inbound-rtp"];

window.participant = {
  /** Returns the duration of Room.connect in milliseconds. */
  async join(url, token, options) {
    room = new LivekitClient.Room({ dynacast: true, ...options });
    room.on("trackSubscribed", (track) => (track.kind === "video" ? recordFrames(track.mediaStreamTrack) : track.attach()));
    const start = performance.now();
    await room.connect(url, token);
    return performance.now() - start;
  },

  publish: () => room.localParticipant.enableCameraAndMicrophone(),

  leave: () => room.disconnect(),

  /** The frames decoded since the last call, and the current statistics; as JSON, which is cheapest to pass out of the page. */
  async sample() {
    const reports = await Promise.all(connections.filter((c) => c.connectionState !== "closed").map((c) => c.getStats()));
    const stats = reports.flatMap((r) => [...r.values()]).filter((s) => statsTypes.includes(s.type) || s.nominated);
    return JSON.stringify({ frames: frames.splice(0), at: Date.now(), stats });
  },
};
