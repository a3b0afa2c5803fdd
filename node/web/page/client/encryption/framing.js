// @ts-check
// Where the SFrame goes in each codec's frame, so that packetisers and nodes still find what they read.
import { EMPTY, concat } from "./bytes.js";

/** @import { Bytes } from "./bytes.js" */

/**
 * @typedef {{payloadType: number, offset: number, data: Bytes}} Block of RED; offset is in ticks before the packet
 * @typedef {{format: number, clear: Bytes, body: Bytes}} VideoParts body is the plaintext or the SFrame
 */

/** The last byte of an encrypted video frame. It is authenticated, and spares the receiver from knowing the codec. */
const WHOLE = 0, VP8_DELTA = 1, VP8_KEY = 2, AV1 = 3;
/** In bytes, by format. VP8's are the frame type, and a keyframe's start code and size (RFC 6386, section 9.1). */
const CLEAR_SIZES = [0, 1, 10, 0];
/**
 * libwebrtc's packetiser parses an AV1 frame as OBUs, and marks a keyframe only if it starts with a sequence header.
 * These are a constant OBU of that type, and the header of a frame OBU with a size.
 */
const SEQUENCE_OBU = [0x0a, 0x01, 0x00], FRAME_OBU = 0x32;
/** In a RED header (RFC 2198, section 3), the bit that says that another header follows, and the largest block. */
const FOLLOWS = 0x80, BLOCK_SIZE_LIMIT = 0x3ff, BLOCK_HEADER_SIZE = 4;
/** More blocks than any browser sends. */
const BLOCK_LIMIT = 10;
/** In bytes. Chromium stops sending audio after a larger payload (crbug.com/1248479). */
const RED_SIZE_LIMIT = 1000;

/**
 * @param {string} mimeType in lower case
 * @param {boolean} keyframe
 * @param {Bytes} frame
 * @returns {VideoParts | null} null for another codec, whose frames must be dropped
 */
export function splitClearVideo(mimeType, keyframe, frame) {
  const format = { "video/vp8": keyframe ? VP8_KEY : VP8_DELTA, "video/vp9": WHOLE, "video/av1": AV1 }[mimeType];
  return format === undefined ? null : split(format, frame);
}

/**
 * @param {number} format
 * @param {Bytes} bytes
 */
function split(format, bytes) {
  const size = CLEAR_SIZES[format];
  return bytes.length > size ? { format, clear: bytes.subarray(0, size), body: bytes.subarray(size) } : null;
}

/** @param {VideoParts} parts */
export const videoMetadata = ({ format, clear }) => concat(clear, [format]);

/**
 * @param {VideoParts} parts with the SFrame
 * @param {boolean} keyframe
 */
export function joinSealedVideo({ format, clear, body }, keyframe) {
  if (format !== AV1) return concat(clear, body, [format]);
  const size = [];
  for (let rest = body.length + 1; rest > 0; rest >>= 7) size.push((rest & 0x7f) | (rest > 0x7f ? 0x80 : 0)); // LEB128
  return concat(keyframe ? SEQUENCE_OBU : EMPTY, [FRAME_OBU], size, body, [format]);
}

/**
 * @param {Bytes} frame
 * @returns {VideoParts | null}
 */
export function splitSealedVideo(frame) {
  const format = frame[frame.length - 1];
  if (!(format in CLEAR_SIZES)) return null;
  let start = 0;
  if (format === AV1) {
    if (frame[0] === SEQUENCE_OBU[0]) start = SEQUENCE_OBU.length;
    if (frame[start] !== FRAME_OBU) return null;
    do start++; while (frame[start] & 0x80);
    start++;
  }
  return split(format, frame.subarray(start, -1));
}

/**
 * @param {Bytes} payload
 * @returns {Block[] | null} the primary block last, or null if the payload is malformed
 */
export function readRED(payload) {
  const headers = [];
  let at = 0;
  for (; payload[at] & FOLLOWS; at += BLOCK_HEADER_SIZE) {
    if (headers.length === BLOCK_LIMIT || at + BLOCK_HEADER_SIZE >= payload.length) return null;
    const fields = (payload[at + 1] << 16) | (payload[at + 2] << 8) | payload[at + 3];
    headers.push({ payloadType: payload[at] & ~FOLLOWS, offset: fields >> 10, size: fields & BLOCK_SIZE_LIMIT });
  }
  const payloadType = payload[at++];
  const blocks = headers.map(({ size, ...header }) => ({ ...header, data: payload.subarray(at, at += size) }));
  return at <= payload.length ? [...blocks, { payloadType, offset: 0, data: payload.subarray(at) }] : null;
}

/**
 * It leaves out the oldest redundant blocks if the payload would be too large.
 * @param {Block[]} blocks the primary block last
 * @returns {Bytes}
 */
export function writeRED(blocks) {
  const size = blocks.reduce((sum, { data }) => sum + BLOCK_HEADER_SIZE + data.length, 0);
  if (size > RED_SIZE_LIMIT && blocks.length > 1) return writeRED(blocks.slice(1));
  const headers = blocks.map(({ payloadType, offset, data }, i) => {
    const fields = (offset << 10) | data.length;
    return i === blocks.length - 1 ? [payloadType]
      : [FOLLOWS | payloadType, fields >> 16, (fields >> 8) & 0xff, fields & 0xff];
  });
  return concat(...headers, ...blocks.map(({ data }) => data));
}
