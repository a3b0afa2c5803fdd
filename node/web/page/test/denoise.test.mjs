// The noise filter's watchdog, with a simulated audio context. No test runs iOS itself.
import assert from "node:assert/strict";
import { test } from "node:test";
import { watch } from "../media/effects/denoise.js";

for (const [state, resumes, failures] of [["running", 0, 0], ["interrupted", 1, 0], ["suspended", 0, 1]]) {
  test(`an audio context that is ${state} ${failures ? "fails" : "does not fail"} the noise filter`, (t) => {
    t.mock.timers.enable({ apis: ["setInterval"] });
    const resume = t.mock.fn(() => Promise.reject(new Error("a phone call is in progress"))), failed = t.mock.fn();
    watch({ state, resume }, failed);
    t.mock.timers.tick(3000);
    assert.deepEqual([resume.mock.callCount(), failed.mock.callCount()], [resumes, failures]);
  });
}
