import assert from "node:assert/strict";
import { test } from "node:test";
import { starvation, StarvationMonitor } from "../lib/starvation.mjs";

// A minute on a saturated machine, with a disturbance between two seconds. The case runs from second 20 to 40.
for (const [name, first, last, disturbance, want] of [
  ["the tests' own load", 0, 60, {}, null],
  ["steal", 25, 30, { steal: 0.3 }, /steal 30%/],
  ["slight steal", 0, 60, { steal: 0.1 }, null],
  ["a moment of steal", 25, 26, { steal: 0.9 }, null],
  ["throttling", 25, 30, { throttled: 0.3 }, /throttling 30%/],
  ["other processes", 25, 30, { foreign: 0.3 }, /other processes 30%/],
  ["other processes on spare cores", 0, 60, { foreign: 0.5, idle: 0.3 }, null],
  ["a stall", 25, 26, { stallMs: 900 }, /stalled for 900 ms/],
  ["a stall just before the case", 17, 18, { stallMs: 900 }, /stalled/],
  ["starvation long before the case", 0, 14, { steal: 1, stallMs: 900 }, null],
  ["starvation after the case", 40, 60, { steal: 1, stallMs: 900 }, null],
]) {
  test(`${name}: ${want ? "starved" : "not starved"}`, () => {
    const samples = Array.from({ length: 60 }, (_, second) => ({
      at: (second + 1) * 1000, ms: 1000, steal: 0, throttled: 0, foreign: 0, idle: 0, stallMs: 0,
      ...(second >= first && second < last && disturbance),
    }));
    const got = starvation(samples, 20_000, 40_000);
    if (want) assert.match(got, want);
    else assert.equal(got, null);
  });
}

test("the monitor reads this machine's counters", { skip: process.platform !== "linux" }, async () => {
  const monitor = new StarvationMonitor();
  await monitor.since(Date.now());
  for (const field of ["ms", "steal", "throttled", "foreign", "idle", "stallMs"]) assert.ok(Number.isFinite(monitor.samples[0][field]), field);
});
