// Turns a clip into a camera whose frames carry their number, and compares decoded frames with it.
import { execFile } from "node:child_process";
import { readFile, rm, writeFile } from "node:fs/promises";
import { promisify } from "node:util";
import { assert } from "../lib/check.mjs";

const WIDTH = 1280, HEIGHT = 720, FPS = 30, CLIP_FRAMES = 120;
/** The number is a row of black and white squares at the bottom left. That strip is left out of the comparison. */
const BITS = 8, SQUARE = 16;
const FRAME_HEADER = "FRAME\n";

/** @typedef {{width: number, height: number}} Size */
/** @typedef {Size & {luma: Buffer}} Frame */

const ffmpeg = (...args) => promisify(execFile)("ffmpeg", ["-y", "-nostdin", ...args]);

/**
 * Writes a Y4M file that plays the start of a clip forwards and backwards, so that its loop has no cut.
 * @param {string} clip
 * @param {string} file
 */
export async function makeCamera(clip, file) {
  const box = (bit, colour) => `drawbox=${bit * SQUARE}:${HEIGHT - SQUARE}:${SQUARE}:${SQUARE}:${colour}:fill`;
  // In Gray code, one square changes per frame, which costs the encoder the fewest bits.
  const number = Array.from({ length: BITS }, (_, bit) =>
    `${box(bit, "black")},${box(bit, "white")}:enable='mod(floor((n+${2 ** bit})/${2 ** (bit + 1)}),2)'`);
  await ffmpeg("-r", FPS, "-i", clip, "-filter_complex", [
    `trim=end_frame=${CLIP_FRAMES}`, `scale=${WIDTH}:${HEIGHT}:force_original_aspect_ratio=increase`,
    `crop=${WIDTH}:${HEIGHT}:(iw-ow)/2:(ih-oh)/4`, "setsar=1", "format=yuv420p", ...number,
    "split[a][b];[b]reverse[c];[a][c]concat",
  ].join(), "-an", file);
}

/**
 * @param {Frame} frame
 * @returns {number} its position in the camera's file
 */
export function numberOf({ width, height, luma }) {
  const row = Math.floor((HEIGHT - SQUARE / 2) * height / HEIGHT) * width;
  let number = 0;
  for (let bit = BITS - 1; bit >= 0; bit--) {
    const white = luma[row + Math.floor((bit + 0.5) * SQUARE * width / WIDTH)] > 127;
    number = number << 1 | (number & 1) ^ Number(white);
  }
  return number;
}

/** Writes frames as a video of the tile's size. */
async function writeScaled(frames, tile, file) {
  const images = `${file}.pgm`;
  await writeFile(images, frames.flatMap(({ width, height, luma }) => [`P5 ${width} ${height} 255\n`, luma]));
  await ffmpeg("-f", "pgm_pipe", "-i", images, "-s", `${tile.width}x${tile.height}`, file);
  await rm(images);
}

/**
 * Returns the mean SSIM of the luma at the size in which the frames are shown. It saves the last beside its source.
 * @param {Frame[]} frames
 * @param {string} camera the file from makeCamera
 * @param {Size} tile
 * @param {string} prefix of the files to write
 * @returns {Promise<number>}
 */
export async function similarity(frames, camera, tile, prefix) {
  const video = await readFile(camera), first = video.indexOf(FRAME_HEADER) + FRAME_HEADER.length;
  const sources = frames.map((frame) => {
    const at = first + numberOf(frame) * (FRAME_HEADER.length + WIDTH * HEIGHT * 1.5);
    assert(at < video.length, "the number of a decoded frame is unreadable");
    return { width: WIDTH, height: HEIGHT, luma: video.subarray(at, at + WIDTH * HEIGHT) };
  });
  const files = [`${prefix}-source.y4m`, `${prefix}-decoded.y4m`], inputs = files.flatMap((file) => ["-i", file]);
  await Promise.all([sources, frames].map((list, i) => writeScaled(list, tile, files[i])));
  const crop = `crop=iw:ih*${1 - 2 * SQUARE / HEIGHT}:0:0`;
  const [{ stderr }] = await Promise.all([
    ffmpeg(...inputs, "-lavfi", `[0]${crop}[a];[1]${crop}[b];[a][b]ssim`, "-f", "null", "-"),
    ffmpeg(...inputs, "-lavfi", `hstack,trim=start_frame=${frames.length - 1}`, "-frames", 1, `${prefix}.png`),
  ]);
  await Promise.all(files.map((file) => rm(file)));
  return Number(stderr.match(/SSIM Y:([\d.]+)/)[1]);
}
