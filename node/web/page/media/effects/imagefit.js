// @ts-check
// Computes how a background image fits a frame.

/** @import { Size } from "../../browser/imagefile.js" */

/** The pixels that are kept. They cover a 720p frame in either orientation. */
const KEPT_PIXEL_LIMIT = 2280 * 1280;

/**
 * @param {Size} size
 * @returns {Size} never larger
 */
export function keptSize({ width, height }) {
  const scale = Math.min(1, Math.sqrt(KEPT_PIXEL_LIMIT / (width * height)));
  return { width: Math.round(width * scale), height: Math.round(height * scale) };
}

/**
 * Returns the largest centred part of an image that has the aspect ratio of a frame.
 * @param {Size} image
 * @param {Size} frame
 * @returns {[x: number, y: number, width: number, height: number]}
 */
export function cropToCover(image, frame) {
  const scale = Math.min(image.width / frame.width, image.height / frame.height);
  const width = frame.width * scale, height = frame.height * scale;
  return [(image.width - width) / 2, (image.height - height) / 2, width, height];
}
