// The rules by which a run passes or fails.
import assert from "node:assert/strict";
import { appendFileSync, mkdtempSync, rmSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, mock, test } from "node:test";
import { play } from "../lib/act.mjs";
import { Failure, Report, Skip } from "../lib/check.mjs";
import { standing } from "../lib/standing.mjs";
import { checkTimings, limits } from "../lib/timings.mjs";

const out = mkdtempSync(path.join(os.tmpdir(), "maille-runner-"));
after(() => rmSync(out, { recursive: true }));
mock.method(console, "log", () => {});
const log = path.join(out, "node.log");
standing.watchLog(log);

const pass = async () => {};
const fail = () => Promise.reject(new Failure("on purpose"));
const skip = () => Promise.reject(new Skip("on purpose"));
const logError = async () => appendFileSync(log, "time=now level=ERROR msg=broken\n");
const allow = { errors: [/broken/] };
const allowForAct = async () => void standing.allow(allow);

// Each case lists what it does in the first attempt and in the replay. failed has the indexes of the failed cases.
for (const [name, { starved = false, cases, failed, replayed = false }] of Object.entries({
  "a pass is not replayed": { starved: true, cases: [{ does: [pass] }], failed: [] },
  "a skip is not a failure": { cases: [{ does: [skip], vital: true }, { does: [fail] }], failed: [] },
  "a failure is final without starvation": { cases: [{ does: [fail, pass] }], failed: [0] },
  "a pass excuses a starved failure": { starved: true, cases: [{ does: [fail, pass] }], failed: [], replayed: true },
  "there is only one replay": { starved: true, cases: [{ does: [fail, fail, pass] }], failed: [0, 0], replayed: true },
  "a skip does not excuse a failure": { starved: true, cases: [{ does: [fail, skip] }], failed: [0], replayed: true },
  "a case that the replay does not reach stays failed": {
    starved: true, cases: [{ does: [pass, skip], vital: true }, { does: [fail, pass] }], failed: [1], replayed: true,
  },
  "a new failure in the replay counts": { starved: true, cases: [{ does: [fail, pass] }, { does: [pass, fail] }], failed: [1], replayed: true },
  "a logged error is final": { starved: true, cases: [{ does: [logError, pass] }, { does: [pass] }], failed: [0] },
  "a violation fails a skipped case": { cases: [{ does: [() => logError().then(skip)] }], failed: [0] },
  "a declared allowance ends with its case": { cases: [{ does: [logError], allow }, { does: [logError] }], failed: [1] },
  "an added allowance lasts for the act": { cases: [{ does: [allowForAct] }, { does: [logError] }], failed: [] },
  "a violation during teardown counts": { cases: [{ does: [async (ctx) => ctx.undo.push(logError)] }], failed: ["teardown"] },
})) {
  test(name, async () => {
    const ctx = { out, report: new Report(), binary: "true", starvation: { since: async () => (starved ? "steal" : null) } };
    const scripted = cases.map(({ does, ...more }, i) => ({ name: String(i), seconds: 60, run: () => does.shift()(ctx), ...more }));
    await play(ctx, { name: "act", cases: scripted }, undefined, () => {});
    assert.deepEqual(ctx.report.failed.map((r) => r.name), failed.map((i) => `act: ${i}`));
    assert.equal(ctx.room, replayed ? "act-2" : "act");

    await logError();
    assert.equal((await standing.collect()).length, 1, "an allowance outlived its act");
  });
}

test("a timing fails if it exceeds its limit or is missing", async () => {
  const [[name, limit]] = Object.entries(limits.drain);
  for (const [value, failures] of [[limit, 0], [limit + 1, 1], [NaN, 1], [undefined, 1]]) {
    const report = new Report();
    if (value !== undefined) report.measure(name, value, "ms");
    await checkTimings(report, "drain");
    assert.equal(report.failed.length, failures, `for ${value}`);
  }
});

test("no act overwrites the timing of another", () => {
  const names = Object.values(limits).flatMap(Object.keys);
  assert.deepEqual(names.filter((name, i) => names.indexOf(name) !== i), []);
});
