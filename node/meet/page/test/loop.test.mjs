// The service's loop: tasks, polling, and the drafts that it keeps.
import assert from "node:assert/strict";
import { test } from "node:test";
import { editFields, valuesOf } from "../../../web/page/state/drafts.js";
import { ServiceLoop, draftScope } from "../state/loop/loop.js";
import { poll, readAgain, readAnnounced } from "../state/loop/polling.js";
import { fail, initialBase, runTask, saveDraft } from "../state/loop/tasks.js";
import { followStream, noticesAnnounced } from "../state/streamnotice.js";
import { startCall, startTab } from "./meetcall.mjs";

/** A loop that polls a server whose responses the test gives by hand. */
function startPolling(t) {
  const tab = startTab(t), requests = [];
  const read = () => requests[requests.push(Promise.withResolvers()) - 1].promise;
  const received = (state, value) => { state.value = value; };
  const reconcilers = [(state) => poll(state, "value", { key: state.key, interval: 30_000, read, received })];
  const loop = new ServiceLoop({ ...initialBase(), key: "a", value: "" }, { io: {}, signal: tab.signal, reconcilers });
  return { ...tab, loop, requests };
}

test("an action ends with the tasks that follow from it, and fails with them", async (t) => {
  const loop = new ServiceLoop({ ...initialBase(), steps: [] }, { io: { n: 1 }, signal: startTab(t).signal });
  const note = (state, step) => { state.steps = [...state.steps, step]; };
  await loop.perform((state) => runTask(state, async ({ n }) => n, (later, n) => runTask(later, async () => n + 1, note)));
  assert.deepEqual(loop.state.steps, [2]);
  await assert.rejects(loop.perform((state) => runTask(state, () => Promise.reject(new Error("lost")), note)), /lost/);
  await assert.rejects(loop.perform((state) => {
    note(state, "kept");
    fail(state, new Error("refused"));
  }), /refused/);
  await assert.rejects(loop.perform((state) => {
    note(state, "dropped");
    throw new Error("invalid");
  }), /invalid/);
  assert.deepEqual(loop.state.steps, [2, "kept"]);
});

test("a slow poll cannot undo the user's change, and their action waits for the new response", async (t) => {
  const { loop, requests, pass } = startPolling(t);
  let ended = false;
  loop.perform(readAgain, "value").then(() => { ended = true; });
  requests[0].resolve("before");
  await pass();
  assert.deepEqual([loop.state.value, ended], ["", false]);
  requests[1].resolve("after");
  await pass();
  assert.deepEqual([loop.state.value, ended], ["after", true]);
});

test("announcements wait for the running request, and are read a second time", async (t) => {
  const { loop, requests, pass } = startPolling(t);
  for (let i = 0; i < 5; i++) loop.update(readAnnounced, "value");
  assert.equal(requests.length, 1);
  for (const [i, wait] of [0, 2100, 29_000].entries()) {
    requests[i].resolve(i);
    await pass(wait);
  }
  assert.equal(requests.length, 3);
  await pass(1100);
  assert.equal(requests.length, 4);
});

test("a failed read is retried soon, and an empty key stops the reads and ignores their response", async (t) => {
  const { loop, requests, pass } = startPolling(t);
  requests[0].reject(new Error("unreachable"));
  await pass(2100);
  loop.update((state) => { state.key = ""; });
  requests[1].resolve("late");
  await pass(60_000);
  assert.deepEqual([requests.length, loop.state.value], [2, ""]);
});

test("a draft outlasts its screen until it has arrived, for its user alone", async (t) => {
  const { signal } = startTab(t), formOf = ({ stored }) => ({ key: "meeting", stored });
  const open = (email, encrypted = false) => new ServiceLoop({ ...initialBase(), stored: { title: "A", access: "link" } },
    { io: {}, signal, drafts: draftScope({ session: { user: { email } }, client: { id: "m", encrypted } }, "settings") });
  const titleIn = ({ state }) => valuesOf(state, formOf(state)).title;
  const retitle = (state, title) => editFields(state, formOf(state), { title });
  const save = (state, send) => saveDraft(state, formOf, send, (later, stored) => { later.stored = stored; });
  open("odile").update(retitle, "B");
  assert.deepEqual([titleIn(open("odile")), titleIn(open("denis")), sessionStorage.length], ["B", "A", 1]);
  await assert.rejects(open("odile").perform(save, () => Promise.reject(new Error("lost"))), /lost/);
  await open("odile").perform(save, (_, changes, seen) => {
    assert.deepEqual([changes, seen], [{ title: "B" }, { title: "A" }]);
    return { title: "B", access: "link" };
  });
  assert.equal(sessionStorage.length, 0);
  open("odile", true).update(retitle, "Secret");
  assert.deepEqual([titleIn(open("odile", true)), sessionStorage.length], ["Secret", 0]);
});

test("the call learns that its recording is a stream, and forgets it with the recording", async (t) => {
  const { call, client, pass } = startCall(t), stream = followStream({ call, client });
  client.routes["/notices"] = {};
  call.report({ recording: true });
  await pass();
  client.routes["/notices"] = { streaming: true };
  stream.update(noticesAnnounced);
  await pass(100);
  assert.equal(call.state.meeting.streamed, true);
  call.report({ recording: false });
  assert.equal(call.state.meeting.streamed, false);
});
