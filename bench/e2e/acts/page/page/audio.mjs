// What the companion act runs in its pages. Each function is serialised, so it must be self-contained.

/** Counts the requests for a microphone, and notes each room in which the page has played or received audio. */
export function watchAudio() {
  const { mediaDevices } = navigator, getUserMedia = mediaDevices.getUserMedia.bind(mediaDevices);
  const { play } = HTMLAudioElement.prototype;
  const seen = window.audioSeen = { microphones: [], playedIn: [] };
  mediaDevices.getUserMedia = async (wanted) => {
    const stream = await getUserMedia(wanted);
    seen.microphones.push(...stream.getAudioTracks());
    return stream;
  };
  HTMLAudioElement.prototype.play = function () {
    seen.playedIn.push(globalThis.maille.call?.state.room.name ?? "lobby");
    return play.call(this);
  };
}

/**
 * Replaces the microphone with a tone. It pulses, because DTX and noise suppression remove a steady one.
 * @param {object} _client
 * @param {number} frequency in Hz
 */
export function installTone(_client, frequency) {
  const { mediaDevices } = navigator, getUserMedia = mediaDevices.getUserMedia.bind(mediaDevices);
  const context = new AudioContext(), volume = new GainNode(context, { gain: 0.15 });
  const tone = new OscillatorNode(context, { frequency }), pulse = new OscillatorNode(context, { frequency: 2 });
  pulse.connect(new GainNode(context, { gain: 0.15 })).connect(volume.gain);
  tone.connect(volume);
  for (const oscillator of [tone, pulse]) oscillator.start();
  mediaDevices.getUserMedia = async (wanted) => (wanted.audio
    ? volume.connect(new MediaStreamAudioDestinationNode(context, { channelCount: 1 })).stream : getUserMedia(wanted));
}

/**
 * Returns the peak level of a frequency in the audio that the page plays, over two seconds.
 * @param {number} frequency in Hz
 * @returns {Promise<number>} in dB, on the scale of an AnalyserNode, and at least -120
 */
export async function measureTone(frequency) {
  const context = new AudioContext(), analyser = new AnalyserNode(context, { smoothingTimeConstant: 0 });
  for (const { srcObject } of document.querySelectorAll("#sounds audio")) {
    if (srcObject) context.createMediaStreamSource(srcObject).connect(analyser);
  }
  const bins = new Float32Array(analyser.frequencyBinCount);
  let peak = -120;
  for (let i = 0; i < 40; i++) {
    await new Promise((resolve) => { setTimeout(resolve, 50); });
    analyser.getFloatFrequencyData(bins);
    peak = Math.max(peak, bins[Math.round(frequency * analyser.fftSize / context.sampleRate)]);
  }
  await context.close();
  return peak;
}

/** Returns what a page captures and plays, and how many streams of each kind deliver packets within a second. */
export async function describeMedia() {
  const { session } = globalThis.maille.call;
  const read = async () => [...(await session.subscriber.pc.getStats()).values()]
    .filter(({ type }) => type === "inbound-rtp");
  const before = new Map((await read()).map(({ id, packetsReceived }) => [id, packetsReceived]));
  await new Promise((resolve) => { setTimeout(resolve, 1000); });
  const flowing = (await read()).filter(({ id, packetsReceived }) => packetsReceived > (before.get(id) ?? 0));
  return {
    microphones: window.audioSeen.microphones.filter(({ readyState }) => readyState === "live").length,
    players: document.querySelectorAll("#sounds audio").length,
    audio: flowing.filter(({ kind }) => kind === "audio").length,
    video: flowing.filter(({ kind }) => kind === "video").length,
  };
}
