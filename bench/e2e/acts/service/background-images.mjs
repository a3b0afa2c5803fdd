// Image files as users save them. Each shows four columns and two rows of colours, so that a mirror image, a rotation
// and a wrong crop all change its corners.
import { execFile } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";

const RED = [220, 30, 30], GREEN = [30, 200, 30], BLUE = [30, 30, 220], YELLOW = [220, 220, 30];
const WHITE = [255, 255, 255], BLACK = [0, 0, 0], CYAN = [30, 220, 220], PINK = [220, 30, 220];
const CELLS = [RED, WHITE, BLACK, GREEN, BLUE, CYAN, PINK, YELLOW];

/** The colours in the corners of a frame, in reading order. */
export const CORNERS = {
  landscape: [RED, GREEN, BLUE, YELLOW], portrait: [WHITE, BLACK, CYAN, PINK], flipped: [BLUE, YELLOW, RED, GREEN],
};

/** An APP1 segment whose only tag is orientation 6: the image is displayed turned clockwise. */
const EXIF = Buffer.from("ffe10022457869660000" + "4d4d002a00000008" + "000101120003000000010006000000000000", "hex");

/**
 * @param {string} directory
 * @returns {Promise<Record<"photo" | "webp" | "hall" | "svg" | "heic" | "broken", string>>} the paths; webp and hall
 *   are flipped
 */
export async function writeImages(directory) {
  const names = {
    photo: "photo.jpg", webp: "web.webp", hall: "Hôtel de ville.png", svg: "drawing.png", heic: "photo.heic",
    broken: "broken.png",
  };
  const files = Object.fromEntries(Object.entries(names).map(([key, name]) => [key, path.join(directory, name)]));
  const cells = path.join(directory, "cells.ppm");
  await writeFile(cells, Buffer.concat([Buffer.from("P6 4 2 255\n"), Buffer.from(CELLS.flat())]));
  const convert = (file, filters) =>
    promisify(execFile)("ffmpeg", ["-y", "-i", cells, "-sws_flags", "neighbor", "-vf", filters, file]);
  await convert(files.photo, "scale=4032:2268:flags=neighbor,noise=alls=20,transpose=cclock");
  for (const file of [files.webp, files.hall]) await convert(file, "scale=1280:720:flags=neighbor,vflip");
  const photo = await readFile(files.photo);
  await writeFile(files.photo, Buffer.concat([photo.subarray(0, 2), EXIF, photo.subarray(2)]));
  await writeFile(files.svg, '<svg xmlns="http://www.w3.org/2000/svg" width="16" height="9"/>');
  await writeFile(files.heic, "\0\0\0\x18ftypheic\0\0\0\0mif1heic");
  await writeFile(files.broken, (await readFile(files.hall)).subarray(0, 33));
  return files;
}
