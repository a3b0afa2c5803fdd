// The page's reports about videos that it receives and does not decode.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { DecoderWatch } from "../client/decoders.js";
import { fakeBrowser } from "./fakebrowser.mjs";

/** Plays a video at 20 fps for 6 s, with the statistics that a function of the time returns. Returns the reports. */
async function reports(t, stats, hidden = () => false) {
  const browser = fakeBrowser(t), track = { kind: "video" }, sent = [];
  let ms = 0;
  const row = () => ({ type: "inbound-rtp", timestamp: ms, framesReceived: ms / 50, framesDecoded: 0, pliCount: 0 });
  const receiver = { track, getStats: async () => new Map([["in", { ...row(), ...stats(ms) }]]) };
  const watch = new DecoderWatch({
    media: new Map([["TR_1", track]]), subscriber: { pc: { getReceivers: () => [receiver] } },
    send: ({ undecodableVideo }) => sent.push(`${undecodableVideo.trackSid} at ${ms}`),
  });
  for (ms = 200; ms <= 6000; ms += 200) {
    browser.hide(hidden(ms));
    await settle(t.mock.timers.tick(200));
  }
  watch.stop();
  return sent;
}

test("a decoder that produces nothing is reported once", async (t) => {
  assert.deepEqual(await reports(t, () => ({})), ["TR_1 at 1600"]);
});

test("the time in a hidden tab does not count", async (t) => {
  assert.deepEqual(await reports(t, () => ({}), (ms) => ms > 1000 && ms < 4000), ["TR_1 at 5400"]);
});

for (const [name, stats] of Object.entries({
  "a slow start": (ms) => ({ framesDecoded: Number(ms > 1200) }),
  "a lost keyframe": (ms) => ({ pliCount: Math.floor(ms / 400) }),
  "a missing key": () => ({ framesReceived: 0 }),
  "a still video": () => ({ framesReceived: 1 }),
  "a browser that does not count keyframe requests": () => ({ pliCount: undefined }),
})) test(`${name} is not reported`, async (t) => assert.deepEqual(await reports(t, stats), []));
