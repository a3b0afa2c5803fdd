import assert from "node:assert/strict";
import { test } from "node:test";
import { Socket } from "../client/socket.js";

const INTERVAL_S = 2, TIMEOUT_S = 4, RTT_MS = 40;

/** Returns when the socket closes, if its timer fires at the given times, and the node answers until diesAt. */
function closingTime(t, ticks, diesAt) {
  let now = 0, tick, closedAt;
  t.mock.method(performance, "now", () => now);
  t.mock.method(globalThis, "setInterval", (callback) => { tick = callback; });
  t.mock.method(Socket.prototype, "send", () => {});
  const socket = new Socket({ close() {} }, { message() {}, close: () => { closedAt = now; } });
  socket.settle({});
  socket.keepAlive(INTERVAL_S, TIMEOUT_S);
  for (const at of ticks) {
    now += RTT_MS;
    if (now < diesAt) socket.receive(new ArrayBuffer(0));
    now = at;
    tick();
    if (closedAt) break;
  }
  return closedAt;
}

for (const [name, ticks, diesAt, want] of [
  ["a silent node times out", [2000, 4010, 6000, 8000, 10_000], 3000, 8000],
  ["a page that was blocked keeps its connection", [2000, 9000, 10_000, 12_000, 14_000], Infinity, undefined],
  ["so does one that is blocked again and again", [2000, 9000, 16_000, 23_000], Infinity, undefined],
  ["a node that failed while the page slept has one more interval", [2000, 60_000, 62_000, 64_000], 3000, 62_000],
  ["a silent node also times out if every timer is late", [60_000, 120_000, 180_000], 3000, 120_000],
]) {
  test(name, (t) => assert.equal(closingTime(t, ticks, diesAt), want));
}
