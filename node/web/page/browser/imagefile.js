// @ts-check
// Checks an image file before the browser decodes it. A small file can decode to gigabytes.

/** @typedef {{width: number, height: number}} Size in pixels */

/** In bytes. A JPEG from a phone or a camera is smaller. */
export const FILE_SIZE_LIMIT = 25_000_000;
/** A 64-megapixel photo fits. Decoding takes 4 bytes per pixel, however small the file is. */
export const PIXEL_LIMIT = 65_000_000;
/** For an image that arrives unasked, such as in the chat. A 5K screen fits. */
const PREVIEW_PIXEL_LIMIT = 16_000_000;
/** In pixels: the longest side of a canvas that every browser supports. */
const SIDE_LIMIT = 16_384;

export class ImageError extends Error {
  /** @param {"imageFormat" | "imageTooLarge" | "imageTooManyPixels" | "imageDamaged"} kind the key of a text */
  constructor(kind) {
    super(kind);
    this.kind = kind;
  }
}

/**
 * @param {DataView} file
 * @param {number} offset
 * @param {string} signature one byte per character
 */
const matches = (file, offset, signature) => offset + signature.length <= file.byteLength
  && [...signature].every((character, i) => file.getUint8(offset + i) === character.charCodeAt(0));

/**
 * Finds the frame header (ITU-T T.81, B.2.2). Skipping whole segments also skips the thumbnail in the EXIF data.
 * @param {DataView} file
 * @returns {Size}
 */
function jpegSize(file) {
  for (let at = 2; ;) {
    const marker = file.getUint8(at) === 0xff ? file.getUint8(at + 1) : 0;
    const startsFrame = marker >= 0xc0 && marker <= 0xcf && ![0xc4, 0xc8, 0xcc].includes(marker);
    if (startsFrame) return { width: file.getUint16(at + 7), height: file.getUint16(at + 5) };
    // Like decoders, this steps over fill bytes, stray bytes and the markers that have no length.
    const hasLength = marker > 0x01 && marker !== 0xff && (marker < 0xd0 || marker > 0xd9);
    at += hasLength ? 2 + file.getUint16(at + 2) : 1;
  }
}

/**
 * Reads the first chunk (RFC 9649, sections 2.5 to 2.7).
 * @param {DataView} file
 * @returns {Size}
 */
function webpSize(file) {
  const bits = (/** @type {number} */ at, /** @type {number} */ shift, /** @type {number} */ count) =>
    (file.getUint32(at, true) >>> shift) % 2 ** count;
  if (matches(file, 12, "VP8X")) return { width: bits(24, 0, 24) + 1, height: bits(26, 8, 24) + 1 };
  if (matches(file, 12, "VP8L")) return { width: bits(21, 0, 14) + 1, height: bits(21, 14, 14) + 1 };
  if (matches(file, 12, "VP8 ")) return { width: bits(26, 0, 14), height: bits(26, 16, 14) };
  throw new ImageError("imageDamaged");
}

/**
 * @param {DataView} file
 * @returns {Size}
 */
function declaredSize(file) {
  if (matches(file, 0, "\xff\xd8\xff")) return jpegSize(file);
  if (matches(file, 0, "RIFF") && matches(file, 8, "WEBP")) return webpSize(file);
  if (!matches(file, 0, "\x89PNG\r\n\x1a\n")) throw new ImageError("imageFormat");
  if (!matches(file, 12, "IHDR")) throw new ImageError("imageDamaged");
  return { width: file.getUint32(16), height: file.getUint32(20) };
}

/**
 * Throws an ImageError unless the file is a JPEG, PNG or WebP image within the limits. Its name and type are ignored.
 * @param {Blob} file
 * @returns {Promise<Size>} before any EXIF rotation
 */
export async function checkImage(file) {
  if (file.size > FILE_SIZE_LIMIT) throw new ImageError("imageTooLarge");
  const { width, height } = await file.arrayBuffer().then((bytes) => declaredSize(new DataView(bytes))).catch((err) => {
    throw err instanceof ImageError ? err : new ImageError("imageDamaged"); // unreadable, or it ends in its header
  });
  if (!width || !height) throw new ImageError("imageDamaged");
  if (width * height > PIXEL_LIMIT || Math.max(width, height) > SIDE_LIMIT) throw new ImageError("imageTooManyPixels");
  return { width, height };
}

/**
 * Reports whether a file is an image that the page may decode without the user's request.
 * @param {Blob} file
 */
export const isSmallImage = (file) =>
  checkImage(file).then(({ width, height }) => width * height <= PREVIEW_PIXEL_LIMIT, () => false);
