// @ts-check
// Blurs a camera's background, or replaces it with an image. Only composed frames reach the output track, so a failure
// freezes it and reveals nothing.
import { loadAsset } from "../../browser/assets.js";
import { backgrounds } from "./backgrounds.js";
import { drawCropped, newCanvas } from "./canvas.js";
import { loadSegmenter } from "./segmenter.js";
import { within } from "./timeout.js";

/** @import { Capture, Filter } from "../capture.js" */
/** @import { Segmenter } from "./segmenter.js" */

/** In ms. */
const FRAME_INTERVAL = 40, STALL_TIMEOUT = 20_000, LOAD_TIMEOUT = 180_000;
/** The widths through which the background is scaled, in pixels. Safari has no canvas filter, and larger steps flicker. */
const WIDTHS = [320, 160, 80, 40, 20, 50, 160];

/** @type {Promise<Segmenter> | undefined} */
let loading;
/** The segmenter takes one frame at a time, and a closed camera may still have one in it. */
let idle = Promise.resolve();

/** @returns {Promise<Filter>} */
export async function load() {
  backgrounds.start();
  try {
    const segmenter = await (loading ??= within(LOAD_TIMEOUT, "loading the segmenter", loadSegmenter()));
    return (capture, failed) => blur(segmenter, capture, failed);
  } catch (err) {
    loading = undefined;
    throw err;
  }
}

/**
 * @param {CanvasRenderingContext2D} target
 * @param {CanvasImageSource} image
 * @param {GlobalCompositeOperation} [operation]
 */
function cover(target, image, operation = "copy") {
  target.globalCompositeOperation = operation;
  target.drawImage(image, 0, 0, target.canvas.width, target.canvas.height);
  return target.canvas;
}

class Composer {
  output = newCanvas();
  #person = newCanvas();
  #steps = WIDTHS.map(() => newCanvas());
  /** @type {{image: HTMLCanvasElement, canvas: HTMLCanvasElement} | undefined} at the size of the output */
  #fitted;

  /**
   * @param {Segmenter} segmenter
   * @param {HTMLVideoElement} video its size changes when a phone is turned
   */
  async draw(segmenter, video) {
    const { videoWidth: width, videoHeight: height } = video;
    if (!width) return;
    if (this.output.canvas.width !== width || this.output.canvas.height !== height) {
      for (const { canvas } of [this.output, this.#person]) Object.assign(canvas, { width, height });
      this.#steps.forEach(({ canvas }, i) => Object.assign(canvas, { width: WIDTHS[i], height: Math.ceil(WIDTHS[i] * height / width) }));
      this.#fitted = undefined;
    }
    const [first, ...others] = this.#steps, small = cover(first, cover(this.#person, video));
    cover(this.#person, await segmenter(small), "destination-in");
    const { image } = backgrounds.state;
    cover(this.output, image ? this.#fit(image) : others.reduce((scaled, step) => cover(step, scaled), small));
    cover(this.output, this.#person.canvas, "source-over");
  }

  /**
   * Scales an image once, instead of for every frame.
   * @param {HTMLCanvasElement} image
   */
  #fit(image) {
    if (this.#fitted?.image !== image) {
      const { width, height } = this.output.canvas, target = newCanvas({ width, height });
      drawCropped(target, image);
      this.#fitted = { image, canvas: target.canvas };
    }
    return this.#fitted.canvas;
  }
}

/**
 * @param {string} url of clock.js
 * @returns {Promise<Worker>} once it has answered
 */
function startClock(url) {
  const worker = new Worker(url);
  worker.postMessage(0);
  return new Promise((resolve, reject) => {
    worker.onmessage = () => resolve(worker);
    worker.onerror = () => reject(new Error(`failed to start ${url}`));
  });
}

/**
 * @param {Segmenter} segmenter
 * @param {Capture} capture
 * @param {(err: unknown) => void} failed
 * @returns {Capture}
 */
function blur(segmenter, capture, failed) {
  const video = document.createElement("video");
  Object.assign(video, { muted: true, playsInline: true, srcObject: new MediaStream([capture.track]) });
  const composer = new Composer();
  /** @type {Worker | undefined} */
  let clock;
  let released = false;
  const draw = () => {
    const start = performance.now();
    idle = idle.then(() => within(STALL_TIMEOUT, "a frame", composer.draw(segmenter, video))).then(() => {
      const took = performance.now() - start; // a slow computer lowers the frame rate, and keeps time for the meeting
      clock?.postMessage(Math.max(FRAME_INTERVAL - took, took / 2));
    }, (err) => {
      loading = undefined;
      failed(err);
    });
  };
  video.play().then(() => loadAsset("clock.js", startClock)).then((worker) => {
    if (released) return worker.terminate();
    clock = Object.assign(worker, { onmessage: draw, onerror: failed });
    draw();
  }, failed);
  const release = () => {
    released = true;
    clock?.terminate();
  };
  const [track] = composer.output.canvas.captureStream().getTracks();
  track.contentHint = "motion"; // a canvas would be encoded like a screen
  return { ...capture, track, source: capture.track, release };
}
