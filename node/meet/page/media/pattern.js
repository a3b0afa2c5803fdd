// @ts-check
// The video of the connection test: random blocks, which use all the bitrate that the encoder is given.

/** In px. */
const SIZE = { width: 640, height: 360 }, BLOCK_SIZE = 20;
/** In ms. */
const FRAME_INTERVAL = 66;

/**
 * @param {AbortSignal} signal stops it
 * @returns {import("../../../web/page/extension.js").Capture}
 */
export function startPattern(signal) {
  const canvas = Object.assign(document.createElement("canvas"), SIZE); // it never enters the document
  const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
  const timer = setInterval(() => {
    for (let x = 0; x < canvas.width; x += BLOCK_SIZE) {
      for (let y = 0; y < canvas.height; y += BLOCK_SIZE) {
        pen.fillStyle = `hsl(${360 * Math.random()} 30% 50%)`;
        pen.fillRect(x, y, BLOCK_SIZE, BLOCK_SIZE);
      }
    }
  }, FRAME_INTERVAL);
  const track = Object.assign(canvas.captureStream().getTracks()[0], { contentHint: "motion" });
  signal.addEventListener("abort", () => {
    clearInterval(timer);
    track.stop();
  });
  return { track, ...SIZE };
}
