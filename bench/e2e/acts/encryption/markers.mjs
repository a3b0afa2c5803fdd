// Functions that run in a page. Each participant shows a magenta marker and sounds a tone of their own, and a page can
// tell which of them it has decoded.

/**
 * Replaces the camera, the microphone and the screen. The screen is a still slide.
 * @param {unknown} _client
 * @param {number} frequency in Hz
 */
export function useMarkers(_client, frequency) {
  function video(moving) {
    const canvas = Object.assign(document.createElement("canvas"), { width: 960, height: 540 });
    const context = canvas.getContext("2d"), [track] = canvas.captureStream().getVideoTracks();
    let frame = 0;
    const timer = setInterval(() => {
      if (track.readyState === "ended") clearInterval(timer);
      if (!moving && frame % 8) return frame++;
      context.fillStyle = "#f0f";
      context.fillRect(0, 0, 960, 540);
      context.fillStyle = "#0ff";
      context.fillRect(480, 0, 480, 540);
      context.fillStyle = "#000";
      context.fillRect(moving ? (frame * 20) % 900 : 0, 480, 60, 60);
      return frame++;
    }, 125);
    return track;
  }
  function audio() {
    const context = new AudioContext(), output = context.createMediaStreamDestination();
    // Opus takes a steady tone for silence.
    const gain = new GainNode(context, { gain: 0.3 }), tremolo = new OscillatorNode(context, { frequency: 4 });
    const tone = new OscillatorNode(context, { frequency });
    tremolo.connect(new GainNode(context, { gain: 0.2 })).connect(gain.gain);
    tone.connect(gain).connect(output);
    for (const oscillator of [tone, tremolo]) oscillator.start();
    return output.stream.getAudioTracks()[0];
  }
  navigator.mediaDevices.getUserMedia = async (wanted) => new MediaStream([wanted.video ? video(true) : audio()]);
  navigator.mediaDevices.getDisplayMedia = async () => new MediaStream([video(false)]);
}

/**
 * Sets globalThis.perceived, which has for each tone when it was first and last heard, and for each video when its
 * marker was, as in "Ada camera", and the longest gap between. It also has when the page connected.
 * @param {unknown} _client
 * @param {number[]} frequencies
 */
export function watchMarkers(_client, frequencies) {
  const perceived = globalThis.perceived = {}, context = new AudioContext(), connected = new WeakSet();
  const analyser = new AnalyserNode(context, { fftSize: 4096, smoothingTimeConstant: 0 }), runs = {};
  const spectrum = new Float32Array(analyser.frequencyBinCount);
  const canvas = new OffscreenCanvas(8, 8).getContext("2d", { willReadFrequently: true });
  function note(key) {
    const now = Date.now(), { first = now, last = now, gap = 0 } = perceived[key] ?? {};
    perceived[key] = { first, last: now, gap: Math.max(gap, now - last) };
  }
  const level = (frequency) => spectrum[Math.round((frequency * analyser.fftSize) / context.sampleRate)];
  function listen(room) {
    for (const track of room.audible.filter((candidate) => !connected.has(candidate))) {
      connected.add(track);
      context.createMediaStreamSource(new MediaStream([track])).connect(analyser);
    }
    analyser.getFloatFrequencyData(spectrum);
    for (const f of frequencies) {
      const pure = level(f) > -50 && level(f) - Math.max(level(f - 120), level(f + 120)) > 25;
      runs[f] = pure ? (runs[f] ?? 0) + 1 : 0;
      if (runs[f] >= 3) note(f);
    }
  }
  function look(room) {
    for (const element of document.querySelectorAll("video")) {
      const [sid] = [...room.media].find(([, track]) => element.srcObject?.getTracks().includes(track)) ?? [];
      const owner = [...room.participants.values()].find(({ tracks }) => tracks.some((track) => track.sid === sid));
      if (!owner || !element.videoWidth) continue;
      canvas.drawImage(element, 0, 0, 8, 8);
      const near = (x, y, color) =>
        color.every((value, i) => Math.abs(canvas.getImageData(x, y, 1, 1).data[i] - value) < 70);
      const source = owner.tracks.find((track) => track.sid === sid).source === 1 ? "camera" : "screen";
      const marked = [1, 5].every((y) => near(1, y, [255, 0, 255]) && near(6, y, [0, 255, 255]));
      const count = element.mozPaintedFrames ?? element.getVideoPlaybackQuality().totalVideoFrames;
      if (marked && count !== element.lastCount) note(`${owner.name.split(" ")[0]} ${source}`);
      element.lastCount = count;
    }
  }
  let ticks = 0;
  setInterval(() => {
    const state = globalThis.maille?.call?.state;
    if (!state?.entered) return;
    note("connected");
    listen(state.room);
    if (ticks++ % 4 === 0) look(state.room);
  }, 50);
}

/**
 * Makes a Chromium page an eavesdropper, which gets what the node forwards and hands it to its decoders as it is. It
 * sets globalThis.captured, with a record of each frame and the text of each data packet and signalling message.
 */
export function eavesdrop() {
  const captured = globalThis.captured = { frames: [], texts: [] }, latin = new TextDecoder("latin1");
  const keep = ({ data }) => captured.texts.push(typeof data === "string" ? data : latin.decode(data));
  Object.defineProperty(RTCRtpReceiver.prototype, "transform", { set() {}, get: () => null });
  const { RTCPeerConnection: Connection, WebSocket: Socket } = globalThis, tapped = new WeakSet();
  globalThis.RTCPeerConnection = class extends Connection {
    constructor(options) {
      super({ ...options, encodedInsertableStreams: true });
      this.addEventListener("datachannel", ({ channel }) => channel.addEventListener("message", keep));
      this.addEventListener("track", ({ receiver, track: { kind } }) => {
        if (tapped.has(receiver)) return;
        tapped.add(receiver);
        const { readable, writable } = receiver.createEncodedStreams();
        const transform = (frame, output) => {
          const data = new Uint8Array(frame.data), { mimeType } = frame.getMetadata();
          const kept = kind === "audio" || data.length < 64 ? [...data] : [...data.subarray(0, 63), data.at(-1)];
          captured.frames.push({ at: Date.now(), kind, mimeType, data: kept });
          output.enqueue(frame);
        };
        readable.pipeThrough(new TransformStream({ transform })).pipeTo(writable).catch(() => {});
      });
    }

    setConfiguration(options) { super.setConfiguration({ ...options, encodedInsertableStreams: true }); }
  };
  globalThis.WebSocket = class extends Socket {
    constructor(...args) {
      super(...args);
      this.addEventListener("message", keep);
    }
  };
}

/** Makes a Chromium page send its frames in the clear, as a node could in a participant's name. */
export function sendClear() {
  Object.defineProperty(RTCRtpSender.prototype, "transform", { set() {}, get: () => null });
  const Connection = RTCPeerConnection;
  globalThis.RTCPeerConnection = class extends Connection {
    constructor(options) { super({ ...options, encodedInsertableStreams: false }); }
  };
}

/**
 * Copies the page's private chat packets to another participant, as a node could.
 * @param {{session: object}} client
 * @param {string} identity
 */
export function misroute({ session: { data } }, identity) {
  const send = data.send.bind(data);
  data.send = ({ destinationIdentities: to, ...packet }) =>
    send({ ...packet, destinationIdentities: to && [...to, identity] });
}

/**
 * Hides video codecs from the page, which then prefers another.
 * @param {unknown} _client
 * @param {string[]} mimeTypes
 */
export function hideCodecs(_client, mimeTypes) {
  const original = RTCRtpSender.getCapabilities;
  RTCRtpSender.getCapabilities = (kind) => {
    const capabilities = original.call(RTCRtpSender, kind);
    return { ...capabilities, codecs: capabilities.codecs.filter(({ mimeType }) => !mimeTypes.includes(mimeType)) };
  };
}

/** Sets globalThis.workers to the workers that the page starts. */
export function exposeWorkers() {
  const workers = globalThis.workers = [], Original = Worker;
  globalThis.Worker = class extends Original {
    constructor(...args) {
      super(...args);
      workers.push(this);
    }
  };
}
