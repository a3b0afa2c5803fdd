/**
 * Returns when the flashes of ../../page/devices.mjs were shown and its beeps were played, in milliseconds. It reads the decoded
 * media instead of statistics, which would take the node's sender reports on trust. The function is serialised, so it
 * must be self-contained.
 * @param {object} client the page's test client
 * @param {string} identity of the publisher
 * @param {number} seconds how long to observe
 * @returns {Promise<{flashes: number[], beeps: number[]}>}
 */
export async function observeMarks(client, identity, seconds) {
  const BEEP_THRESHOLD = 0.35;
  const POLL_INTERVAL_MS = 200; // the analyser holds 680 ms
  const QUIET_MS = 800; // before a beep: shorter gaps are packet loss
  const start = performance.now();
  const running = () => performance.now() < start + seconds * 1000;

  const flashes = [];
  const { element } = client.remote(identity, "camera");
  const pixel = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true });
  let wasBright = true;
  element.requestVideoFrameCallback(function shown(now) {
    pixel.drawImage(element, 8, 8, 1, 1, 0, 0, 1, 1);
    const bright = pixel.getImageData(0, 0, 1, 1).data[1] > 128;
    if (bright && !wasBright) flashes.push(now);
    wasBright = bright;
    if (running()) element.requestVideoFrameCallback(shown);
  });

  const beeps = [];
  const audio = window.testAudio; // opening another output would interrupt playback
  const analyser = new AnalyserNode(audio, { fftSize: 32768 });
  const source = audio.createMediaStreamSource(new MediaStream([client.remote(identity, "microphone").receiver.track]));
  source.connect(analyser);
  const samples = new Float32Array(analyser.fftSize);
  let lastLoud = start;
  while (running()) {
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
    analyser.getFloatTimeDomainData(samples);
    const now = performance.now();
    samples.forEach((sample, i) => {
      if (sample < BEEP_THRESHOLD) return;
      const at = now - ((samples.length - i) * 1000) / audio.sampleRate;
      if (at > lastLoud + QUIET_MS) beeps.push(at);
      lastLoud = Math.max(lastLoud, at);
    });
  }
  source.disconnect();
  return { flashes, beeps };
}
