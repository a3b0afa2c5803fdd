// @ts-check
// Decodes, scales and encodes background images.
import { ImageError, checkImage } from "../../browser/imagefile.js";
import { cropToCover, keptSize } from "./imagefit.js";

/** From 0 to 1. A stored image then takes about 500 kB. */
const JPEG_QUALITY = 0.9;

/** @param {import("../../browser/imagefile.js").Size} [size] */
export const newCanvas = (size) =>
  /** @type {CanvasRenderingContext2D} */ (Object.assign(document.createElement("canvas"), size).getContext("2d"));

/**
 * Fills a canvas with an image, which is cropped instead of stretched.
 * @param {CanvasRenderingContext2D} target
 * @param {HTMLCanvasElement | ImageBitmap} image
 */
export function drawCropped(target, image) {
  const { canvas } = target;
  target.imageSmoothingQuality = "high";
  target.drawImage(image, ...cropToCover(image, canvas), 0, 0, canvas.width, canvas.height);
}

/**
 * @param {Blob} file
 * @returns {Promise<HTMLCanvasElement>} upright, opaque and downscaled; it throws an ImageError
 */
export async function decodeImage(file) {
  await checkImage(file);
  // This applies the EXIF orientation.
  const bitmap = await createImageBitmap(file).catch(() => { throw new ImageError("imageDamaged"); });
  const target = newCanvas(keptSize(bitmap));
  target.fillStyle = "#fff";
  target.fillRect(0, 0, target.canvas.width, target.canvas.height);
  drawCropped(target, bitmap);
  bitmap.close();
  return target.canvas;
}

/**
 * @param {HTMLCanvasElement} image
 * @returns {Promise<Blob>} without the metadata of the original, such as where a photo was taken
 */
export const encodeImage = (image) => new Promise((resolve, reject) => {
  image.toBlob((file) => (file ? resolve(file) : reject(new Error("failed to encode"))), "image/jpeg", JPEG_QUALITY);
});
