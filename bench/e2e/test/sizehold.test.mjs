import assert from "node:assert/strict";
import { test } from "node:test";
import { SizeHold } from "../../../node/web/page/state/layout/sizehold.js";

/** Each step is [time, presenting, wanted width, requested width, remaining time]. */
function check(...steps) {
  const hold = new SizeHold();
  for (const [now, presenting, width, ...expected] of steps) {
    const { sizes, remaining } = hold.update(new Map([["TR", { width, height: width, fps: 0 }]]), presenting, now);
    assert.deepEqual([sizes.get("TR").width, remaining], expected, `at ${now} ms`);
  }
}

test("a camera shrinks only once a screen share has started", () => {
  check([0, false, 640, 640, 0], [1000, true, 200, 640, 2500], [3000, true, 180, 640, 500], [3500, true, 180, 180, 0]);
});

test("a camera shrinks immediately without a screen share", () => {
  check([0, false, 640, 640, 0], [10, false, 200, 200, 0]);
});

test("a camera starts, grows and pauses immediately while a screen share starts", () => {
  check([0, true, 200, 200, 2500], [100, true, 640, 640, 2400], [200, true, 0, 0, 2300]);
});
