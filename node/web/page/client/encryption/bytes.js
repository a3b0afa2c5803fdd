// @ts-check
// Byte strings.

/** @typedef {Uint8Array<ArrayBuffer>} Bytes */

const encoder = new TextEncoder();

export const EMPTY = new Uint8Array(0);

/**
 * @param {(Uint8Array | number[] | string)[]} parts a string is encoded in UTF-8
 * @returns {Bytes}
 */
export function concat(...parts) {
  const arrays = parts.map((part) => (typeof part === "string" ? encoder.encode(part) : part));
  const result = new Uint8Array(arrays.reduce((size, { length }) => size + length, 0));
  let offset = 0;
  for (const array of arrays) {
    result.set(array, offset);
    offset += array.length;
  }
  return result;
}

/**
 * @param {number} value a safe integer
 * @param {number} size in bytes
 */
export function bigEndian(value, size) {
  const bytes = new Uint8Array(size);
  for (let i = size - 1, rest = value; i >= 0; i--, rest = Math.floor(rest / 256)) bytes[i] = rest % 256;
  return bytes;
}

/**
 * Puts a length of four bytes before each part, so that different lists never give the same bytes.
 * @param {(Uint8Array | string)[]} parts
 */
export function vector(...parts) {
  return concat(...parts.flatMap((part) => {
    const bytes = typeof part === "string" ? encoder.encode(part) : part;
    return [bigEndian(bytes.length, 4), bytes];
  }));
}

/**
 * It does not run in constant time, and is only for public values.
 * @param {Uint8Array} a
 * @param {Uint8Array} b
 */
export const equal = (a, b) => a.length === b.length && a.every((byte, i) => byte === b[i]);

/** @param {Uint8Array} bytes */
export const hex = (bytes) => bytes.reduce((text, byte) => text + byte.toString(16).padStart(2, "0"), "");

/**
 * Cuts a text between two characters.
 * @param {string} text
 * @param {number} size in bytes of UTF-8
 */
export const clip = (text, size) => text.slice(0, encoder.encodeInto(text, new Uint8Array(size)).read);
