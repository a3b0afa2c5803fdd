// @ts-check
// Finds the person in a frame, with MediaPipe's selfie model on LiteRT. It uses only the CPU, so it survives a reset of
// the graphics driver, and works on virtual desktops.

const LIBRARIES = "/assets/libraries/";
/** The model's input and output, in pixels. */
const WIDTH = 256, HEIGHT = 144;
/** The mask is clear below the first confidence, so that no trace of the room shows, and opaque above the second. */
const CLEAR = 0.25, OPAQUE = 0.75;

/**
 * Returns a mask that is opaque on the person.
 * @typedef {(image: CanvasImageSource) => Promise<HTMLCanvasElement>} Segmenter
 */

/** @returns {Promise<Segmenter>} */
export async function loadSegmenter() {
  const runtime = await import(`${LIBRARIES}litert.js`);
  await (runtime.getGlobalLiteRtPromise() ?? runtime.loadLiteRt(`${LIBRARIES}litert_wasm_compat_internal.js`));
  const model = await runtime.loadAndCompile(`${LIBRARIES}selfie_segmentation_landscape.tflite`,
    { accelerator: "wasm" });
  const canvas = Object.assign(document.createElement("canvas"), { width: WIDTH, height: HEIGHT });
  const colours = new Float32Array(3 * WIDTH * HEIGHT);
  const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d", { willReadFrequently: true }));
  pen.globalCompositeOperation = "copy";
  return async (image) => {
    pen.drawImage(image, 0, 0, WIDTH, HEIGHT);
    const frame = pen.getImageData(0, 0, WIDTH, HEIGHT), pixels = frame.data;
    for (let i = 0; i < colours.length; i++) colours[i] = pixels[i + Math.floor(i / 3)] / 255; // without the alpha
    const input = new runtime.Tensor(colours, [1, HEIGHT, WIDTH, 3]);
    const [output] = await model.run(input).finally(() => input.delete());
    const person = output.toTypedArray();
    for (let i = 0; i < person.length; i++) pixels[4 * i + 3] = 255 * (person[i] - CLEAR) / (OPAQUE - CLEAR);
    output.delete();
    pen.putImageData(frame, 0, 0);
    return canvas;
  };
}
