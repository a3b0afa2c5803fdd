import assert from "node:assert/strict";
import { test } from "node:test";
import { audioLatency, stalled, videoLatency } from "../weak/figures.mjs";
import { Link } from "../weak/link.mjs";

test("a stall is a gap of more than 200 ms, even if it has not ended", () => {
  const frames = [-900, 50, 250, 550, 600].map((at) => ({ at }));
  assert.equal(stalled(frames, 0, 700), 0.3);
  assert.equal(stalled(frames, 0, 1000), 0.7);
  assert.equal(stalled([], 0, 1000), 1);
});

test("audio latency includes the clean jitter buffer, across a timestamp wrap", () => {
  const sample = (second, lateMs) => ({
    stats: [{ kind: "audio", jitterBufferDelay: second, jitterBufferEmittedCount: 20 * second }],
    played: { timestamp: 1000 * second + lateMs, rtpTimestamp: (48_000 * (second - 3)) >>> 0 },
  });
  assert.equal(audioLatency([sample(1, 0), sample(2, 0)], [sample(4, 120)]), 170);
});

test("video latency includes a queue that lasts for the whole phase", () => {
  const frame = (ms, queueMs) => ({ rtpTimestamp: (90 * ms) >>> 0, received: ms + queueMs, at: ms + queueMs + 40 });
  assert.equal(videoLatency([frame(-500, 0), frame(100, 300), frame(200, 300)], 0, 1000), 340);
});

test("the link loses the given share of datagrams, in bursts of the given mean length", () => {
  const { up } = new Link(1);
  up.conditions = { delayMs: 0, loss: 0.15, burst: 2 };
  const fates = Array(20_000).fill("x");
  fates.forEach((_, i) => up.carry(1, () => (fates[i] = ".")));
  const bursts = fates.join("").match(/x+/g);
  const lost = bursts.join("").length;
  assert.ok(Math.abs(lost / fates.length - 0.15) < 0.01, `${lost} lost`);
  assert.ok(Math.abs(lost / bursts.length - 2) < 0.1, `${bursts.length} bursts`);
});
