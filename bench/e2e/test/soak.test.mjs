import assert from "node:assert/strict";
import { test } from "node:test";
import { lipSyncOffset, trend } from "../soak/figures.mjs";

const beeps = [1000, 3000, 5000, 7000, 9000];

test("lip sync is the median offset, whichever of audio and video leads", () => {
  assert.equal(lipSyncOffset({ beeps, flashes: [1120, 3110, 5700, 7130, 9100] }), 120);
  assert.equal(lipSyncOffset({ beeps, flashes: [2700, 6700, 8700] }), -300);
});

test("lip sync has no value without audio or video", () => {
  assert.equal(lipSyncOffset({ beeps: [], flashes: beeps }), NaN);
  assert.equal(lipSyncOffset({ beeps, flashes: [1000] }), NaN);
});

test("a trend shows a leak, but neither the warm-up nor one spike", () => {
  assert.deepEqual(trend([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12]), { early: 5, late: 11 });
  assert.deepEqual(trend([1, 3, 5, 6, 6, 6, 6, 6, 6, 6, 6, 60]), { early: 6, late: 6 });
});

test("a trend tells a heap that steps up and down from one that also leaks", () => {
  // A node's heap goal over an hour, in units of 100 kB.
  const heap = [
    359, 297, 364, 366, 331, 364, 334, 332, 332, 333, 365, 365, 332, 297, 330,
    331, 332, 365, 330, 333, 333, 333, 367, 332, 331, 331, 366, 366, 366, 333,
  ];
  const growth = (samples) => trend(samples).late / trend(samples).early;
  assert.ok(growth(heap) < 1.05);
  assert.ok(growth(heap.map((size, i) => size + 2 * i)) > 1.1);
});
