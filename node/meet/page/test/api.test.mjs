// The modules of the meeting service's page that need no browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MeetingClient, failoverOrder } from "../client/api.js";
import { callKey, cues, groupByCall } from "../state/timeline.js";

globalThis.location = { origin: "https://a" };

/** Returns a client whose requests get the given responses in turn, and the log of those requests. Timers fire immediately. */
function scripted(t, ...responses) {
  const log = [];
  t.mock.method(globalThis, "setTimeout", (fire) => queueMicrotask(fire));
  t.mock.method(globalThis, "fetch", async (url, { headers, signal }) => {
    log.push(`${new URL(url).host} ${url.split("/").pop()} ${headers.get("Authorization") ?? "cookies"}`);
    const response = responses.shift();
    if (!response) await new Promise((_, reject) => { signal.onabort = reject; });
    return new Response(JSON.stringify(response.body), response);
  });
  const nodes = [["north", "a"], ["north", "b"], ["south", "c"]].map(([region, host]) => ({ region, url: `https://${host}` }));
  return { client: new MeetingClient("id", failoverOrder(nodes)), log };
}

const SILENCE = null, DONE = { status: 204 };

test("requests fail over, to another region first, and stay there", async (t) => {
  const { client, log } = scripted(t, { body: { pass: "p" } }, SILENCE, { status: 502 }, DONE, { status: 403, body: { code: "forbidden" } });
  await client.post("/open");
  await client.post("/mute");
  await assert.rejects(client.post("/end"), { code: "forbidden" });
  assert.deepEqual(log, ["a open cookies", "a mute Bearer p", "c mute Bearer p", "b mute Bearer p", "b end Bearer p"]);
});

test("without a pass, requests stay on the page's origin and give up", async (t) => {
  const { client, log } = scripted(t);
  await assert.rejects(client.post("/open"), { code: "unreachable" });
  assert.deepEqual(log, Array(5).fill("a open cookies"));
});

test("an expired pass is renewed", async (t) => {
  const { client, log } = scripted(t, { body: { pass: "old" } }, { status: 401, body: { code: "bad_pass" } }, { body: { pass: "new" } }, DONE);
  await client.post("/join");
  await client.post("/hand");
  assert.deepEqual(log, ["a join cookies", "a hand Bearer old", "a join cookies", "a hand Bearer new"]);
});

const at = (seconds) => new Date(seconds * 1000).toISOString();

test("the files of one call are grouped, also across a failover", () => {
  const items = [["next day", 86_400, 60], ["second part", 610, 300], ["transcript", 100, 20], ["first part", 0, 600]]
    .map(([id, start, length]) => ({ id, started: at(start), duration_s: length }));
  assert.deepEqual(groupByCall(items).map((group) => group.map(({ id }) => id)), [["next day"], ["first part", "transcript", "second part"]]);
});

test("a call keeps its key when its minutes become ready", () => {
  const recording = { id: "recording", kind: "recording", started: "2026-12-31T10:00:20Z" };
  const key = (started) => callKey(groupByCall([recording, { id: "minutes", kind: "minutes", started }])[0]);
  assert.equal(key("2026-12-31T10:00:00Z"), key("2026-12-31T10:00:25Z"));
});

test("subtitles are shifted to the recording and escaped", () => {
  const segments = [{ start: 0, end: 5 }, { start: 9, end: 12, name: "<b>", speaker: "2", text: "R&D" }, { start: 20, end: 25, missing: true }];
  assert.deepEqual(cues({ started: at(0), segments }, { started: at(10) }), [{ start: 0, end: 2, text: "&lt;b> (2): R&amp;D" }]);
});

test("a long sentence becomes cues of two short lines", () => {
  const segments = [{ start: 0, end: 15, name: "Ada", text: "word ".repeat(23).trim() }];
  const got = cues({ started: at(0), segments }, { started: at(0) });
  assert.deepEqual(got.map(({ start, end, text }) => [start, end, ...text.split("\n").map((line) => line.length)]), [[0, 7, 39, 39], [10, 15, 39]]);
});
