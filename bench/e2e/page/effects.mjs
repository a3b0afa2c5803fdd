// Functions that run in a page, each on its own.

/** The camera shows a figure before fine stripes, even in a hidden tab. The microphone plays noise, or speech after window.speak. */
export function stageDevices() {
  const canvas = Object.assign(document.createElement("canvas"), { width: 640, height: 360 }), pen = canvas.getContext("2d");
  window.stagedCamera = canvas;
  const clock = new Worker(JSON.parse(document.querySelector("meta[name=assets]").content)["clock.js"]);
  (clock.onmessage = () => {
    for (let x = 0; x < canvas.width; x += 8) {
      pen.fillStyle = x % 16 ? "#222" : `hsl(${performance.now() / 20} 70% 80%)`;
      pen.fillRect(x, 0, 8, canvas.height);
    }
    for (const [colour, ...oval] of [["#2f5d8a", 320, 380, 160, 120], ["#3a2a22", 320, 160, 78, 85], ["#e8b48f", 320, 190, 64, 84], ["#222", 296, 180, 6, 6], ["#222", 344, 180, 6, 6], ["#a44", 320, 230, 20, 6]]) {
      pen.fillStyle = colour;
      pen.beginPath();
      pen.ellipse(...oval, 0, 0, 7);
      pen.fill();
    }
    clock.postMessage(125);
  })();
  const context = new AudioContext(), output = new MediaStreamAudioDestinationNode(context, { channelCount: 1 });
  let source;
  const play = (buffer) => {
    source?.stop();
    (source = new AudioBufferSourceNode(context, { buffer, loop: true })).connect(output);
    source.start();
  };
  const noise = context.createBuffer(1, 96000, 48000), samples = noise.getChannelData(0);
  for (let i = 1, seed = 1; i < samples.length; i++) samples[i] = 0.95 * samples[i - 1] + 0.04 * ((seed = seed * 16807 % 2147483647) / 2147483647 - 0.5);
  play(noise);
  window.speak = async (bytes) => play(await context.decodeAudioData(new Uint8Array(bytes).buffer));
  navigator.mediaDevices.getUserMedia = async ({ audio }) => (audio ? output.stream.clone() : canvas.captureStream());
}

/** Sorts every frame of the other participant into window.frameCounts, by the contrast of its stripes. */
export function countFrames() {
  const SHARP = 60, video = document.querySelector("#grid li:not(.own) video"), pen = new OffscreenCanvas(640, 1).getContext("2d");
  const counts = window.frameCounts = { sharp: 0, blurred: 0, changed: 0 };
  let last = 0;
  video.requestVideoFrameCallback(function count() {
    pen.drawImage(video, 0, -20, 640, 360);
    const greens = pen.getImageData(16, 0, 48, 1).data.filter((_, i) => i % 4 === 1), top = Math.max(...greens);
    counts[top - Math.min(...greens) > SHARP ? "sharp" : "blurred"]++;
    counts.changed += Math.abs(top - last) > 2;
    last = top;
    if (window.frameCounts === counts) video.requestVideoFrameCallback(count);
  });
}

/** Returns the level of the next second of the meeting's audio, in dB. */
export async function level() {
  const context = new AudioContext(), analyser = new AnalyserNode(context, { fftSize: 32768 }), samples = new Float32Array(analyser.fftSize);
  for (const { srcObject } of document.querySelectorAll("#sounds audio")) if (srcObject) context.createMediaStreamSource(srcObject).connect(analyser);
  await new Promise((resolve) => { setTimeout(resolve, 1000); });
  analyser.getFloatTimeDomainData(samples);
  await context.close();
  return Math.round(10 * Math.log10(1e-10 + samples.reduce((sum, x) => sum + x * x, 0) / samples.length));
}

/** Collects the notes that the page has played in window.notes, and its last download in window.saved. */
export function recordOutput() {
  window.notes = [];
  const { start } = OscillatorNode.prototype;
  OscillatorNode.prototype.start = function (...args) {
    this.onended = () => window.notes.push(this.frequency.value);
    start.apply(this, args);
  };
  const { createObjectURL } = URL;
  URL.createObjectURL = (blob) => {
    blob.text().then((text) => { window.saved = text; });
    return createObjectURL(blob);
  };
  HTMLAnchorElement.prototype.click = () => {};
}
