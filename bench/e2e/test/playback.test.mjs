import assert from "node:assert/strict";
import { test } from "node:test";
import { Playback } from "../lib/playback.mjs";

/** A playback that receives frames as soon as they are awaited. */
function playback(decodedOf) {
  let received = 0;
  const counters = async () => ({ received, decoded: decodedOf(received) });
  const advances = (_counter, frames) => {
    received += frames;
    return counters();
  };
  return Object.assign(new Playback(), { counters, advances });
}

test("frames that wait in the jitter buffer do not fail a stream", async () => {
  assert.equal(await playback((n) => n - 23).decodesMost(), "127 of 150 frames decoded");
});

test("a stream that keeps losing frames fails", async () => {
  await assert.rejects(playback((n) => Math.round(0.65 * n)).decodesMost(), /only 98 of 150/);
});
