// @ts-check
// Passes a microphone through RNNoise, which also removes the typing and traffic that browsers' own filters leave.
import { platform } from "../../browser/platform.js";

/** @import { Filter } from "../capture.js" */

const LIBRARIES = "/assets/libraries/";
/** In Hz. RNNoise was trained at the first, and the second is close enough. */
const SAMPLE_RATE = 48000, NEAR_RATE = 44100;
/** In ms. The user cannot be heard meanwhile. */
const LOAD_TIMEOUT = 15_000, START_TIMEOUT = 3000;

/** @type {AudioContext | undefined} reused, because closing a context with a worklet leaks its memory */
let shared;

/** Firefox 140 connects a microphone only to a context at the sound card's rate. */
function newContext() {
  const native = platform.firefox ? new AudioContext() : null;
  if (native?.sampleRate === NEAR_RATE) return native;
  native?.close();
  return new AudioContext({ sampleRate: SAMPLE_RATE });
}

/**
 * Reports a context that does not run, because the filter then outputs silence.
 * @param {AudioContext} context
 * @param {(err: Error) => void} failed
 * @returns {number} the interval's ID
 */
export function watch(context, failed) {
  return setInterval(() => {
    // iOS interrupts all audio for a phone call, and the microphone with it.
    if (context.state === "interrupted") context.resume().catch(() => {});
    else if (context.state !== "running") failed(new Error(`the audio context is ${context.state}`));
  }, START_TIMEOUT);
}

/** @returns {Promise<Filter>} */
export async function load() {
  const context = shared ??= newContext();
  const wasmBinary = await (await fetch(`${LIBRARIES}rnnoise_simd.wasm`, { signal: AbortSignal.timeout(LOAD_TIMEOUT) })).arrayBuffer();
  // The worklet would report no error, and output silence.
  await WebAssembly.compile(wasmBinary);
  const [{ RnnoiseWorkletNode }] = await Promise.all([import(`${LIBRARIES}index.js`), context.audioWorklet.addModule(`${LIBRARIES}workletProcessor.js`)]);
  return (capture, failed) => {
    const input = context.createMediaStreamSource(new MediaStream([capture.track]));
    const filter = Object.assign(new RnnoiseWorkletNode(context, { maxChannels: 1, wasmBinary }), { channelCount: 1, channelCountMode: "explicit", onprocessorerror: failed });
    const output = new MediaStreamAudioDestinationNode(context, { channelCount: 1 });
    input.connect(filter).connect(output);
    context.resume();
    const watchdog = watch(context, failed);
    return {
      ...capture, track: output.stream.getTracks()[0], source: capture.track,
      release() {
        clearInterval(watchdog);
        input.disconnect();
        filter.disconnect();
        filter.destroy();
      },
    };
  };
}
