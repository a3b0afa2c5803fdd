// The browser's side of the weak-connection table. livekit-client and the built-in page are unmodified; only the ICE
// candidates that reach the browser's RTCPeerConnection are replaced, so that all media crosses the emulated link.
/* global LivekitClient, relayPort */

const connections = [];
const frames = [];
const relayAddress = new URLSearchParams(location.search).get("relay") ?? "127.0.0.1";
const receivers = {};
/** Asking for a relay's port takes time, so a test of the join supplies those that it knows. */
const ports = globalThis.relayPorts ?? {};
let room;

/** Returns the candidate with the relay's address, or null for one that the relay cannot carry. */
async function relayed(candidate) {
  const fields = candidate.split(" ");
  if (fields[2]?.toLowerCase() !== "udp") return null;
  fields.splice(4, 2, relayAddress, await (ports[`${fields[4]} ${fields[5]}`] ??= relayPort(fields[4], Number(fields[5]))));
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

function play(track) {
  receivers[track.kind] = track.receiver;
  const element = document.body.appendChild(track.attach());
  if (track.kind !== "video") return;
  element.width = 160; // compositing in software is expensive
  record(element);
}

function record(element) {
  element.requestVideoFrameCallback(function rendered(_, { presentationTime, receiveTime, rtpTimestamp, height }) {
    frames.push({ at: performance.timeOrigin + presentationTime, received: performance.timeOrigin + receiveTime, rtpTimestamp, height });
    element.requestVideoFrameCallback(rendered);
  });
}

/** Firefox cannot read its fake camera from a file. */
function drawCamera({ width, height, frameRate }) {
  const canvas = Object.assign(document.createElement("canvas"), { width, height });
  const g = canvas.getContext("2d", { alpha: false });
  let n = 0;
  setInterval(() => {
    for (const end = n + 60; n < end; n++) {
      g.fillStyle = `hsl(${(n * 47) % 360} 40% ${30 + (n % 41)}%)`;
      g.fillRect((n * 131) % (width - 1), (n * 71) % (height - 1), 21, 21);
    }
  }, 1000 / frameRate);
  const [camera] = canvas.captureStream().getTracks();
  camera.getSettings = () => ({ width, height, frameRate });
  camera.applyConstraints = async () => {};
  const getUserMedia = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
  navigator.mediaDevices.getUserMedia = async ({ audio, video }) =>
    new MediaStream([...(video ? [camera] : []), ...(audio ? (await getUserMedia({ audio })).getTracks() : [])]);
}

const statsTypes = ["inbound-rtp", "outbound-rtp", "remote-inbound-rtp"];

/** Resolves with the time at which the tab has both played audio and shown a video frame of another participant. */
function firstMedia() {
  const tracks = () => connections.filter((c) => c.signalingState !== "closed").flatMap((c) => c.getReceivers());
  const heard = () => tracks().some((receiver) => receiver.track.kind === "audio" && receiver.getSynchronizationSources().length);
  const seen = () => [...document.querySelectorAll("video")].some(({ videoWidth, srcObject }) =>
    videoWidth && tracks().some(({ track }) => srcObject?.getTracks().includes(track)));
  return new Promise((resolve) => {
    const timer = setInterval(() => {
      if (!heard() || !seen()) return;
      clearInterval(timer);
      resolve(performance.now());
    }, 5);
  });
}

window.participant = {
  /** Returns the milliseconds until Room.connect returns, and until there is audio and video. */
  async timeJoin(url, token, options) {
    const start = performance.now(), media = firstMedia();
    return { connect: await this.join(url, token, options), media: await media - start };
  },

  /** The same for a click on Join in the built-in page's lobby. */
  async timeClick() {
    const start = performance.now(), media = firstMedia();
    document.getElementById("go").click();
    return { media: await media - start };
  },

  /** Returns the duration of Room.connect in milliseconds. */
  async join(url, token, options) {
    room = new LivekitClient.Room({ dynacast: true, ...options });
    room.on("trackSubscribed", play);
    const start = performance.now();
    await room.connect(url, token);
    return performance.now() - start;
  },

  /** Gives the built-in page, which has joined, the SDK's devices, and makes it request the highest layer for a small tile. */
  adaptPage(camera, microphone) {
    const { client } = window, { session } = client, devices = navigator.mediaDevices;
    const getUserMedia = devices.getUserMedia.bind(devices), watch = session.watch.bind(session);
    devices.getUserMedia = ({ video }) => getUserMedia(video ? { video: camera } : { audio: microphone });
    session.watch = (sizes) => watch(new Map([...sizes.keys()].map((sid) => [sid, { width: camera.width, height: camera.height, fps: 0 }])));
    document.getElementById("grid").style.width = "168px";
    document.getElementById("demo").style.display = "none";
    let shown;
    setInterval(() => {
      receivers.audio = client.remote("publisher", "microphone").receiver;
      const { element } = client.remote("publisher", "camera");
      if (element && element !== shown) record(shown = element);
    }, 200);
  },

  drawCamera,

  publish: () => (room ? room.localParticipant.enableCameraAndMicrophone() : ["microphone", "camera"].forEach((input) => window.client[input](true))),

  leave: () => (room ? room.disconnect() : document.getElementById("leave").click()),

  /** The frames rendered since the last call, and the current statistics; as JSON, which is cheapest to pass out of the page. */
  async sample() {
    const reports = await Promise.all(connections.filter((c) => c.connectionState !== "closed").map((c) => c.getStats()));
    const stats = reports.flatMap((r) => [...r.values()]).filter((s) => statsTypes.includes(s.type) || s.nominated);
    const played = receivers.audio?.getSynchronizationSources()[0];
    return JSON.stringify({ frames: frames.splice(0), at: Date.now(), stats, played });
  },
};
