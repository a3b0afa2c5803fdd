// Finds a sentence in a recording by its waveform.
import { execFile } from "node:child_process";
import { promisify } from "node:util";

const RATE = 4000;
// Jitter buffers stretch and shorten sound, so each piece of 200 ms is looked for by itself.
const PIECE = RATE / 5;
const PIECES = 7;

async function samples(file) {
  const args = ["-v", "error", "-i", file, "-af", "highpass=300", "-ac", "1", "-ar", `${RATE}`, "-f", "f32le", "-"];
  const { stdout } = await promisify(execFile)("ffmpeg", args, { encoding: "buffer", maxBuffer: 64 << 20 });
  return new Float32Array(new Uint8Array(stdout).buffer);
}

/** The highest normalised cross-correlation of a piece with any place of a recording. */
function correlation({ wave, energy }, heard) {
  let best = 0;
  let its = heard.subarray(0, PIECE - 1).reduce((sum, v) => sum + v * v, 1e-6);
  for (let at = 0; at + PIECE <= heard.length; at++) {
    its += heard[at + PIECE - 1] ** 2;
    let both = 0;
    for (let i = 0; i < PIECE; i++) both += wave[i] * heard[at + i];
    best = Math.max(best, both / Math.sqrt(its * energy));
    its -= heard[at] ** 2;
  }
  return best;
}

/** The median correlation of the loudest pieces of a sentence with a recording: 1 if they are in it unchanged. */
export async function likeness(sentence, recording) {
  const [said, heard] = await Promise.all([samples(sentence), samples(recording)]);
  const pieces = Array.from({ length: said.length / PIECE }, (_, i) => said.subarray(i * PIECE, (i + 1) * PIECE))
    .map((wave) => ({ wave, energy: wave.reduce((sum, v) => sum + v * v, 0) }))
    .sort((a, b) => b.energy - a.energy);
  return pieces.slice(0, PIECES).map((p) => correlation(p, heard)).sort((a, b) => a - b)[PIECES >> 1];
}
