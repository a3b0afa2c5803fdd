// @ts-check
// Measures the level of a microphone.

/** Of full scale. Normal speech reaches it. */
const LOUD = 0.35;
/** In ms. */
const READING_INTERVAL = 80;

/**
 * @param {MediaStreamTrack} track
 * @param {(level: number) => void} onLevel gets each reading, which is about 1 for normal speech
 * @param {AbortSignal} signal ends the measurement
 */
export function measureLevel(track, onLevel, signal) {
  if (!window.AudioContext) return;
  const context = new AudioContext(), analyser = new AnalyserNode(context, { fftSize: 1024 });
  const samples = new Float32Array(analyser.fftSize);
  context.createMediaStreamSource(new MediaStream([track])).connect(analyser);
  const timer = setInterval(() => {
    analyser.getFloatTimeDomainData(samples);
    onLevel(Math.sqrt(samples.reduce((sum, x) => sum + x * x, 0) / samples.length) / LOUD);
  }, READING_INTERVAL);
  signal.addEventListener("abort", () => {
    clearInterval(timer);
    context.close();
  });
}
