// Enough of a browser, and of a node behind its WebSocket, to run the page's controller and session in virtual time.
import { decodeRequest, encodeResponse } from "../client/messages.js";

export const AGENTS = {
  chrome: "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 Chrome/150.0.0.0 Safari/537.36",
  android: "Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 Chrome/150.0.0.0 Mobile Safari/537.36",
  firefox: "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0",
  oldFirefox: "Mozilla/5.0 (X11; Linux x86_64; rv:133.0) Gecko/20100101 Firefox/133.0",
  safari: "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/605.1.15 Version/17.4 Safari/605.1.15",
  iphone: "Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) AppleWebKit/605.1.15 Version/18.0 Mobile/15E148 Safari/604.1",
};

const CODECS = ["video/VP8", "video/H264", "video/VP9", "video/AV1"];
const JOIN = { participant: { sid: "PA_1", identity: "me" }, enabledPublishCodecs: CODECS.map((mime) => ({ mime })) };
const getCapabilities = () => ({ codecs: CODECS.map((mimeType) => ({ mimeType })) });

class MediaStream {
  constructor(tracks) { this.getTracks = () => tracks; }
  getAudioTracks() { return this.getTracks().filter(({ kind }) => kind === "audio"); }
  getVideoTracks() { return this.getTracks().filter(({ kind }) => kind === "video"); }
}

class HTMLMediaElement {
  calls = [];
  paused = true;
  sinkId = "";
  #stream = null;
  get srcObject() { return this.#stream; }
  set srcObject(stream) {
    this.#stream = stream;
    this.calls.push("attach");
    this.onloadstart?.();
  }
  async setSinkId(id) {
    this.sinkId = await id;
    this.calls.push(`sink ${id}`);
  }
  async play() {
    this.paused = false;
    this.calls.push("play");
    this.#stream.getTracks()[0].played = true;
  }
  remove() {}
}

class AudioContext {
  createMediaStreamDestination() { return { stream: new MediaStream([{}]) }; }
  close() {}
}

const storage = (stored = new Map()) => ({
  getItem: (key) => stored.get(key) ?? null, setItem: (key, value) => stored.set(key, value),
  removeItem: (key) => stored.delete(key), clear: () => stored.clear(),
});

/** Installs the globals. answers holds the node's next first messages; without one, it accepts a join. */
export function fakeBrowser(t) {
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval", "Date"] });
  for (const level of ["info", "warn"]) t.mock.method(console, level, () => {});
  const tracks = [];
  let microphones = ["built-in"];
  const browser = {
    elements: [], attempts: [], answers: [],
    live: (kind) => tracks.filter((track) => track.kind === kind && track.readyState === "live"),
    hide: (hidden) => Object.assign(document, { hidden }).dispatchEvent(new Event("visibilitychange")),
    plug(names) {
      microphones = names;
      mediaDevices.dispatchEvent(new Event("devicechange"));
    },
  };
  const track = (kind) => ({
    kind, id: `${kind}-${tracks.length}`, label: microphones[0], enabled: true, readyState: "live",
    stop() { this.readyState = "ended"; },
    getSettings() {
      const size = browser.upright && this.played ? { width: 360, height: 640 } : { width: 640, height: 360 };
      return { deviceId: this.label, ...size, ...browser.settings };
    },
  });
  async function capture(constraints) {
    const opened = Object.keys(browser.constraints = constraints).map(track);
    tracks.push(...opened);
    return new MediaStream(opened);
  }
  const mediaDevices = Object.assign(new EventTarget(), {
    getUserMedia: capture, getDisplayMedia: capture,
    enumerateDevices: async () => microphones.map((label) => ({ kind: "audioinput", deviceId: label, groupId: label, label })),
  });

  class RTCPeerConnection {
    connectionState = "connected";
    #transceivers = [];
    createDataChannel() {
      browser.publisher = this;
      return { readyState: "open", send() {} };
    }
    addTransceiver(track, { sendEncodings }) {
      const sender = {
        track, getParameters: () => ({ encodings: sendEncodings }),
        setParameters: (parameters) => Object.assign(sender, { parameters }), replaceTrack: async (track) => Object.assign(sender, { track }),
      };
      this.#transceivers.push({ sender, stop() { this.direction = "stopped"; } });
      return this.#transceivers.at(-1);
    }
    getTransceivers() { return this.#transceivers; }
    createOffer() { return { sdp: "" }; }
    setLocalDescription() {}
    setRemoteDescription() {}
    close() { this.signalingState = "closed"; }
  }

  class WebSocket {
    #requests = [];
    constructor(url) {
      browser.attempts.push(url.searchParams.has("reconnect") ? "resume" : "join");
      browser.socket = this;
      queueMicrotask(() => this.say(browser.answers.shift() ?? { join: JOIN }));
    }
    say(response) { this.onmessage({ data: encodeResponse(response).slice().buffer }); }
    sent(field) { return this.#requests.flatMap((request) => request[field] ?? []); }
    send(bytes) {
      this.#requests.push(decodeRequest(bytes));
      const { cid, name, muted } = this.#requests.at(-1).addTrack ?? {};
      if (cid) queueMicrotask(() => this.say({ trackPublished: { cid, track: { sid: `TR_${name}`, muted } } }));
    }
    close() {}
  }

  const createElement = () => browser.elements[browser.elements.push(new HTMLMediaElement()) - 1];
  for (const [name, value] of Object.entries({
    MediaStream, HTMLMediaElement, AudioContext, RTCPeerConnection, WebSocket,
    RTCRtpSender: { getCapabilities }, RTCRtpReceiver: { getCapabilities },
    navigator: { mediaDevices }, addEventListener() {}, reportError(err) { throw err; },
    document: Object.assign(new EventTarget(), { createElement, body: { appendChild: (child) => child } }),
    sessionStorage: storage(), localStorage: storage(),
  })) Object.defineProperty(globalThis, name, { value, configurable: true });
  return browser;
}
