/**
 * Replaces the camera, the microphone and the screen. Every two seconds, the camera flashes its top left corner at the
 * moment when the microphone beeps; soak/page/lipsync.mjs detects both. The function is serialised, so it must be self-contained.
 */
export function installDevices() {
  const CAMERA_FPS = 10;
  const SCREEN_FPS = 5;
  const MARK_INTERVAL_FRAMES = 2 * CAMERA_FPS;
  const MARK_FRAMES = 4;

  const audio = (window.testAudio = new AudioContext());
  // The hum keeps Opus out of DTX, like a participant who talks continuously.
  const [HUM, BEEP] = [0.08, 0.7];
  const volume = new GainNode(audio, { gain: HUM });
  const tone = new OscillatorNode(audio, { frequency: 440 });
  const vibrato = new OscillatorNode(audio, { frequency: 3 });
  vibrato.connect(new GainNode(audio, { gain: 120 })).connect(tone.frequency);
  vibrato.connect(new GainNode(audio, { gain: HUM / 2 })).connect(volume.gain);
  tone.connect(volume);
  tone.start();
  vibrato.start();
  const audioTrack = () => volume.connect(new MediaStreamAudioDestinationNode(audio, { channelCount: 1 })).stream.getTracks()[0];

  function videoTrack(width, height, fps, draw) {
    const canvas = Object.assign(document.createElement("canvas"), { width, height });
    const g = canvas.getContext("2d", { alpha: false });
    const [track] = canvas.captureStream().getTracks();
    // Firefox has no settings for a canvas, and clients derive their layers from them.
    track.getSettings = () => ({ width, height, frameRate: fps });
    track.applyConstraints = async () => {};
    let frame = 0;
    const timer = setInterval(() => (track.readyState === "ended" ? clearInterval(timer) : draw(g, frame++)), 1000 / fps);
    return track;
  }

  function fill(g, colour, ...rectangle) {
    g.fillStyle = colour;
    g.fillRect(...rectangle);
  }

  function drawCamera(g, frame) {
    // Enough change for frames of several packets.
    for (let i = 0; i < 8; i++) {
      const n = frame * 8 + i;
      fill(g, `hsl(${(n * 47) % 360} 25% ${40 + (n % 21)}%)`, (n * 131) % 479, (n * 71) % 269, 21, 21);
    }
    const marked = frame % MARK_INTERVAL_FRAMES < MARK_FRAMES;
    fill(g, marked ? "white" : "black", 0, 0, 96, 64);
    volume.gain.value = marked ? BEEP : HUM;
  }

  function drawScreen(g, frame) {
    fill(g, "white", 0, 0, 960, 540);
    fill(g, "navy", (frame * 16) % 960, 500, 40, 20);
    g.font = "22px sans-serif";
    const slide = Math.floor(frame / (5 * SCREEN_FPS)) + 1;
    for (let line = 1; line <= 8; line++) g.fillText(`Slide ${slide}, item ${line}: ${(slide * line * 7919) ** 2}`, 60, 55 * line);
  }

  const stream = (...tracks) => new MediaStream(tracks.filter(Boolean));
  navigator.mediaDevices.getUserMedia = async (wanted) => stream(wanted.audio && audioTrack(), wanted.video && videoTrack(480, 270, CAMERA_FPS, drawCamera));
  navigator.mediaDevices.getDisplayMedia = async () => stream(audioTrack(), videoTrack(960, 540, SCREEN_FPS, drawScreen));
}

/**
 * Unlike a real camera's frames, a canvas's have no capture time, so Chromium estimates one. After a CPU stall, that
 * estimate stays up to 300 ms too early (the clip bias of libwebrtc's TimestampAligner). Attaching the track again
 * resets it. The RTP stream continues, so an offset that the nodes have accumulated remains visible.
 * @param {object} client the page's test client
 */
export async function resetCameraClock(client) {
  const sender = client.room ? client.room.localParticipant.getTrackPublication("camera").track.sender : client.sender("camera");
  const { track } = sender;
  await sender.replaceTrack(null);
  await sender.replaceTrack(track);
}
