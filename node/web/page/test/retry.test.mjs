// The retries of a bundle's download, in virtual time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { retry } from "../browser/retry.js";

/** Runs retry until it settles. outcome gets the number of each attempt. */
async function run(t, outcome) {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"] });
  const urls = [];
  let result;
  retry("/a.js", async (url) => outcome(urls.push(url))).catch((err) => err.message).then((r) => { result = r; });
  for (await new Promise(setImmediate); !result; await new Promise(setImmediate)) t.mock.timers.tick(100);
  return { result, urls, ms: Date.now() };
}

const fail = (count) => Promise.reject(new Error(`failure ${count}`));

test("the first retries are immediate, and each has its own URL", async (t) => {
  assert.deepEqual(await run(t, (count) => (count < 3 ? fail(count) : "loaded")),
    { result: "loaded", urls: ["/a.js", "/a.js?attempt=2", "/a.js?attempt=3"], ms: 0 });
});

test("a missing file fails after 10 s", async (t) => {
  const { result, ms } = await run(t, fail);
  assert.deepEqual([result, ms], ["failure 60", 10_000]);
});

test("slow attempts end after 30 s", async (t) => {
  const slow = (count) => new Promise((resolve) => { setTimeout(resolve, 10_000); }).then(() => fail(count));
  const { result, ms } = await run(t, slow);
  assert.deepEqual([result, ms], ["failure 3", 30_000]);
});
