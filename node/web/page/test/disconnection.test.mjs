import assert from "node:assert/strict";
import { test } from "node:test";
import { isLost } from "../client/disconnection.js";

// The byte counts are those at the start and after each interval. null makes getStats fail.
for (const [name, bytes, lastState, lost] of [
  ["a silent connection is lost after one interval", [10, 10], "disconnected", true],
  ["a connection that receives packets is kept", [10, 20, 30, 40], "connected", false],
  ["it is lost once they stop", [10, 20, 20], "disconnected", true],
  ["an idle connection that recovers is kept", [10, 10], "connected", false],
  ["without statistics, the state decides", [null, null], "disconnected", true],
]) {
  test(name, async () => {
    let intervals = 0;
    const pc = {
      get connectionState() { return intervals === bytes.length - 1 ? lastState : "disconnected"; },
      async getStats() {
        if (bytes[intervals] === null) throw new Error("no statistics");
        return new Map([["pair", { type: "candidate-pair", bytesReceived: bytes[intervals] }]]);
      },
    };
    assert.equal(await isLost(pc, async () => { intervals++; }), lost);
    assert.equal(intervals, bytes.length - 1);
  });
}
