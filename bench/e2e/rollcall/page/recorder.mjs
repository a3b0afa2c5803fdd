/**
 * Installs window.recorder, which records the mix of what the page's audio elements play. MediaRecorder keeps running
 * while a negotiation blocks the main thread, and the built-in page's policy would forbid a worklet. The function is
 * serialised, so it must be self-contained.
 * @param {unknown} _client
 * @param {{marker: number, amplitude: number, sampleRate: number, speakerPrefix: string}} options
 */
export function installRecorder(_client, { marker, amplitude, sampleRate, speakerPrefix }) {
  const CLOCK_INTERVAL_MS = 50, MARKER_DELAY_S = 0.5, MARKER_S = 0.1;
  const context = new AudioContext({ latencyHint: "balanced" });
  const mix = new MediaStreamAudioDestinationNode(context, { channelCount: 1 });
  // Without a source and a path to the output, a browser would leave pauses out of the recording.
  const silence = new ConstantSourceNode(context, { offset: 0 });
  silence.connect(mix);
  silence.connect(context.destination);
  silence.start();

  // livekit-client has an element for each muted microphone of the crowd too, and mixing them all would take a core.
  const ofCrowd = (/** @type {HTMLAudioElement} */ element) =>
    [...window.client.room?.remoteParticipants.values() ?? []]
      .some((p) => !p.identity.startsWith(speakerPrefix) &&
        p.getTrackPublication("microphone")?.track?.attachedElements.includes(element));
  /** @type {Map<HTMLAudioElement, MediaStreamAudioSourceNode>} */
  const sources = new Map();
  const unplug = (/** @type {HTMLAudioElement} */ element) => {
    sources.get(element)?.disconnect();
    sources.delete(element);
  };
  document.addEventListener("play", ({ target: element }) => {
    if (!(element instanceof HTMLAudioElement) || !(element.srcObject instanceof MediaStream)) return;
    unplug(element);
    if (element.muted || ofCrowd(element)) return;
    const source = context.createMediaStreamSource(element.srcObject);
    source.connect(mix);
    sources.set(element, source);
    for (const type of ["pause", "emptied"]) element.addEventListener(type, () => unplug(element), { once: true });
  }, true);

  const recorder = new MediaRecorder(mix.stream, { audioBitsPerSecond: 128_000 });
  /** @type {[number, number][]} */
  const clock = [];
  window.recorder = {
    async start() {
      recorder.start();
      const origin = context.currentTime + MARKER_DELAY_S, tone = new OscillatorNode(context, { frequency: marker });
      tone.connect(new GainNode(context, { gain: amplitude })).connect(mix);
      tone.start(origin);
      tone.stop(origin + MARKER_S);
      setInterval(() => clock.push([1000 * (context.currentTime - origin), Date.now()]), CLOCK_INTERVAL_MS);
      await new Promise((resolve) => { tone.onended = resolve; });
    },
    /** Returns the samples as 16-bit PCM in Base64. */
    async stop() {
      const recorded =
        new Promise((resolve) => { recorder.ondataavailable = ({ data }) => resolve(data.arrayBuffer()); });
      recorder.stop();
      const decoded = await new OfflineAudioContext(1, 1, sampleRate).decodeAudioData(await recorded);
      const pcm = Int16Array.from(decoded.getChannelData(0), (sample) => 32767 * Math.max(-1, Math.min(1, sample)));
      return { pcm: new Uint8Array(pcm.buffer).toBase64(), clock };
    },
  };
}
