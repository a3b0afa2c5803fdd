import assert from "node:assert/strict";
import { test } from "node:test";
import { AMPLITUDE, MARKER, measureWords, SAMPLE_RATE, scaleOf, TURN_MS } from "../rollcall/words.mjs";

const EPOCH = 1.7e12, MARKER_AT = 205, PER_MS = SAMPLE_RATE / 1000;
const spoken = [0, 1, 2, 3, 4].map((turn) => 1000 + turn * TURN_MS);

/** Each part is [turn, latency, first step, steps]. Times are from the marker. */
function recording(parts, clock = [[0, EPOCH]]) {
  const samples = new Float32Array(12_000 * PER_MS);
  const play = (hertz, at, ms) => {
    for (let i = 0; i < ms * PER_MS; i++) {
      samples[(MARKER_AT + at) * PER_MS + i] += AMPLITUDE * Math.sin((2 * Math.PI * hertz * i) / SAMPLE_RATE);
    }
  };
  play(MARKER, 0, 100);
  for (const [turn, late, from = 0, steps = 10, stepMs = 40] of parts) {
    for (let step = from; step < from + steps; step++) {
      play(scaleOf(turn)[step], spoken[turn] + late + 40 * step, stepMs);
    }
  }
  return { samples, clock };
}

const measure = (...args) => measureWords(recording(...args), spoken.map((at) => EPOCH + at))
  .map(({ heardMs, lateMs }) => [heardMs, lateMs && Math.round(lateMs / 20) * 20]);

test("whole, clipped, missing and late words are told apart, also when they overlap", () => {
  const words = measure([[0, 202], [1, 2802], [3, 202, 3, 7]]);
  assert.deepEqual(words, [[400, 200], [400, 2800], [0, null], [280, 200], [0, null]]);
});

test("a prolonged step does not make up for the others", () => {
  assert.deepEqual(measure([[0, 202, 0, 1, 400]])[0], [40, 200]);
});

test("the time that the audio clock has lost counts as latency", () => {
  assert.deepEqual(measure([[0, 202]], [[0, EPOCH], [500, EPOCH + 800]])[0], [400, 500]);
});

test("a recording without its marker is an error", () => {
  assert.throws(() => measureWords({ samples: new Float32Array(SAMPLE_RATE), clock: [] }, spoken), /marker/);
});
