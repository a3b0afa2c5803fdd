// Judges what an eavesdropper of markers.mjs has captured.
import { AUDIO, VIDEO } from "../../../../node/web/page/client/encryption/cipher.js";
import { readRED, splitSealedVideo } from "../../../../node/web/page/client/encryption/framing.js";
import { readHeader } from "../../../../node/web/page/client/encryption/sframe.js";
import { perceivedBy } from "./rig.mjs";

/** More than these meetings have, so that clear frames seldom pass for SFrames. */
const POSITION_LIMIT = 12;
/** In bytes. */
const TAG_SIZE = 16;
/** The frame with which a node starts a stream whose publisher is silent. */
const SILENCE = [0xf8, 0xff, 0xfe];

/**
 * @param {{kind: string, mimeType: string, data: number[]}} frame
 * @returns {(number | null)[]} the epoch's tag of each block, or null for one that is no SFrame
 */
function tagsOf({ kind, mimeType, data }) {
  const bytes = Uint8Array.from(data);
  const audio = mimeType === "audio/red" ? readRED(bytes)?.map((block) => block.data) : [bytes];
  return (kind === "audio" ? audio ?? [undefined] : [splitSealedVideo(bytes)?.body]).map((block) => {
    const { keyID, size } = (block && readHeader(block)) ?? {};
    const plausible = keyID < 2 ** 24 && (keyID >> 4) % 256 < POSITION_LIMIT && block.length > size + TAG_SIZE;
    return plausible && keyID % 16 === (kind === "audio" ? AUDIO : VIDEO) ? keyID >> 12 : null;
  });
}

export class Capture {
  /** @type {{at: number, mimeType: string, tags: (number | null)[]}[]} */
  frames = [];
  text = "";
  /** @type {string[]} the markers that the eavesdropper's decoders have produced */
  decoded = [];

  /** @param {import("./rig.mjs").Person} tap */
  constructor(tap) { this.tap = tap; }

  /** @returns {Promise<Capture>} */
  async collect() {
    const { frames, texts } = JSON.parse(await this.tap.do(10, () => {
      const { captured } = globalThis;
      return JSON.stringify({ frames: captured.frames.splice(0), texts: captured.texts.splice(0) });
    }));
    const isFromNode = ({ data }) => [0, 1].some((start) => SILENCE.every((byte, i) => data[start + i] === byte));
    for (const frame of frames.filter((candidate) => candidate.data.length && !isFromNode(candidate))) {
      this.frames.push({ at: frame.at, mimeType: frame.mimeType, tags: tagsOf(frame) });
    }
    this.text += texts.join("\n");
    this.decoded = Object.keys(await perceivedBy(this.tap)).filter((key) => key !== "connected");
    return this;
  }

  get clear() { return this.frames.filter(({ tags }) => tags.includes(null)); }

  /** @returns {Record<string, number>} the number of frames of each codec */
  get codecs() {
    const counts = {};
    for (const { mimeType } of this.frames) counts[mimeType] = (counts[mimeType] ?? 0) + 1;
    return counts;
  }
}
