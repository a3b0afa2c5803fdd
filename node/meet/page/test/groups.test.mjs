// The state of the page's groups, and what follows the user from room to room.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ApiError } from "../client/api.js";
import { Countdown } from "../state/groups/countdown.js";
import { Debrief } from "../state/groups/debrief.js";
import { Groups } from "../state/groups/groups.js";
import { MAIN_ROOM, accompany, assign, groupOf } from "../state/groups/layout.js";
import {
  Planner, clearSeats, setCount, setMode, setPeople, unattached,
} from "../state/groups/planner.js";
import { t as text } from "../../../web/page/i18n.js";
import { receiveMessage, removeMessage } from "../../../web/page/state/chat.js";
import { openPanel } from "../../../web/page/state/panels.js";
import { resumeSubtitles, setTranscription, toggleSubtitles } from "../../../web/page/state/subtitles.js";
import { STOPPED } from "../../../web/page/state/transcript.js";
import { fakeMemory, role, startCall } from "./meetcall.mjs";
import { TestCall, info } from "../../../../bench/e2e/test/pagecall.mjs";

const guests = (count) => Array.from({ length: count }, (_, i) => ({ id: `guest-${i}`, role: "guest" }));
const sizesOf = (planner) => planner.request.groups.map(({ members }) => members.length);

test("random groups are even and have no host, and a latecomer moves nobody", () => {
  const planner = new Planner(undefined, () => 0.5);
  const seats = () => guests(7).map(({ id }) => groupOf(planner.state, id));
  planner.update(setPeople, [{ id: "host-x", role: "host" }, { id: "", role: "" }, ...guests(7)]);
  for (const typed of ["3", "", "51", "1.5"]) planner.update(setCount, typed);
  assert.deepEqual(sizesOf(planner), [3, 2, 2]);
  const before = seats();
  planner.update(setPeople, guests(8));
  assert.deepEqual([sizesOf(planner), seats()], [[3, 3, 2], before]);
});

test("assigning by hand starts from the random groups, and a free choice from none", () => {
  const planner = new Planner(undefined, () => 0), caller = { id: "phone-x", role: "phone" };
  planner.update(setPeople, [...guests(3), caller]);
  planner.update(setMode, "hand");
  planner.update(assign, ["guest-0"], MAIN_ROOM);
  assert.deepEqual(sizesOf(planner), [1, 2]);
  planner.update(setMode, "choose");
  assert.deepEqual([sizesOf(planner), planner.request.choose], [[0, 0], true]);
});

test("a plan's member keeps their group as a host, until that group goes", () => {
  const planner = new Planner({ groups: [{ name: "A", members: [] }, { name: "B", members: [{ id: "user-x" }] }] });
  assert.equal(groupOf(planner.state, "host-x"), 1);
  planner.update(setCount, "1");
  assert.equal(groupOf(planner.state, "host-x"), MAIN_ROOM);
  assert.deepEqual(planner.request.groups, [{ name: "A", members: [] }]);
});

test("the countdown warns once, and again after an extension", async (t) => {
  const { clock, pass } = startCall(t), warnings = [];
  const countdown = new Countdown(() => warnings.push(clock.now), () => clock.now);
  countdown.reset(61_500);
  await pass(2000);
  countdown.reset(59_500);
  assert.equal(countdown.state.seconds, 60);
  countdown.reset(61_000);
  await pass(70_000);
  assert.deepEqual([warnings, countdown.state.seconds], [[1500, 3000], 0]);
});

test("a host gets a planner while the panel is open, and hears each call for help once", async (t) => {
  const { call, client, pass, takeTones } = startCall(t, role("host"));
  const overview = client.routes["/groups"] = { groups: [], own: "", left_ms: 0 };
  client.routes["/groups?people"] = () => ({ ...overview, people: guests(2) });
  const groups = new Groups(client, call);
  await pass();
  assert.equal(groups.state.planner, undefined);
  call.update(openPanel, "groups");
  await pass(100);
  assert.deepEqual(sizesOf(groups.state.planner), [1, 1]);
  overview.groups = [{ id: "a", name: "A", help: true }];
  await pass(6000);
  assert.deepEqual([groups.state.planner, takeTones()], [undefined, ["knock"]]);
});

test("when the groups close, a participant loses their panel, and keeps the hosts' message", async (t) => {
  const { call, client, pass, takeTones } = startCall(t);
  const overview = client.routes["/groups"] = { groups: [{ id: "a", name: "A", help: true }], own: "a", left_ms: 0 };
  const groups = new Groups(client, call);
  await pass();
  call.update(openPanel, "groups");
  groups.announced({ from: "Ada", text: "Five minutes" });
  assert.match(call.notices[0], /Five minutes/);
  assert.deepEqual([call.state.panel, takeTones()], ["groups", ["message"]]);
  overview.groups = [];
  groups.announced({});
  await pass(100);
  assert.deepEqual([call.state.panel, call.state.chat.messages.length, call.notices[1]], ["", 1, text("groupsOver")]);
});

test("an interpreter shares the group of those who need them, however the groups are drawn or changed", () => {
  for (let seed = 1; seed <= 50; seed++) {
    let x = seed;
    const planner = new Planner(undefined, () => (x = (x * 48271) % 2147483647) / 2147483647);
    const party = ["guest-i", "guest-2", "guest-5"], rooms = () => party.map((id) => groupOf(planner.state, id));
    planner.update(setPeople, [...guests(9), { id: "guest-i", role: "guest", interpreter: true }]);
    assert.deepEqual([unattached(planner.state).length, rooms()[0]], [1, MAIN_ROOM]);
    planner.update(accompany, party, party[0]);
    for (const step of [[setCount, "3"], [clearSeats], [assign, ["guest-5"], seed % 3]]) {
      assert.ok(rooms()[0] !== MAIN_ROOM && new Set(rooms()).size === 1, `seed ${seed}: ${rooms()}`);
      planner.update(...step);
    }
    assert.deepEqual([rooms(), planner.request.parties], [party.map(() => seed % 3), [party]]);
  }
});

test("a host hears of each latecomer once", async (t) => {
  const { call, client, pass, takeTones } = startCall(t, role("host"));
  const overview = client.routes["/groups"] = { groups: [{ id: "a", name: "A" }], own: "a", left_ms: 0 };
  const groups = new Groups(client, call);
  await pass(2000);
  overview.latecomers = ["Zoé"];
  await pass(6000);
  assert.deepEqual([groups.latecomers, takeTones()], [["Zoé"], ["knock"]]);
});

/** Starts a session in another room, as after a move. */
function move(call, name) {
  call.connection("rejoining");
  call.join(info("me", { sid: `PA_${name}` }), ["ada"], { name });
  call.connection("connected");
}

test("a group's chat and the hosts' messages outlast the return and a reload, but not a new visit", () => {
  const memory = fakeMemory(), titleOf = (room) => ({ group: "Budget" })[room], call = new TestCall();
  const texts = (messages) => messages.map((message) => message.text).join();
  const kept = (debrief) => debrief.chats.map(({ title, messages }) => `${title}: ${texts(messages)}`);
  const debrief = new Debrief(call, titleOf, memory);
  call.update(receiveMessage, { id: "1", from: "ada", text: "main" });
  move(call, "group");
  call.update(receiveMessage, { id: "2", from: "ada", text: "our idea" });
  call.update(receiveMessage, { id: "3", from: "ada", text: "an insult" });
  call.update(removeMessage, { id: "3", from: "ada" });
  debrief.announce({ id: "a", from: "Odile", text: "five minutes" });
  move(call, "main");
  assert.deepEqual([kept(debrief), texts(call.state.chat.messages), call.state.chat.unread],
    [["Budget: our idea"], "five minutes", []]);

  const reloaded = new TestCall();
  assert.deepEqual([kept(new Debrief(reloaded, titleOf, memory)), texts(reloaded.state.chat.messages)],
    [["Budget: our idea"], "five minutes"]);
  assert.deepEqual(kept(new Debrief(new TestCall([], { self: info("other") }), titleOf, memory)), []);
});

test("subtitles follow the user to another room, or the page says that they have stopped", async () => {
  const call = new TestCall();
  move(call, "first");
  assert.equal(call.take("resumeSubtitles").length, 0);
  call.update(setTranscription, { ...STOPPED, state: "running" });
  await toggleSubtitles(call);
  move(call, "second");
  assert.deepEqual([call.state.subtitles.shown, call.take("resumeSubtitles").length], [true, 1]);
  await resumeSubtitles(call, () => Promise.reject(new ApiError("subtitles_unavailable")));
  assert.equal(call.state.subtitles.shown, false);
  assert.ok(call.notices.at(-1).startsWith(text("subtitlesStopped")));
});

test("a rejoin keeps the subtitles, but does not restart those that a host has stopped meanwhile", async () => {
  const call = new TestCall(), running = { ...STOPPED, state: "running" };
  const rejoin = (sid) => call.join(info("me", { sid }), ["ada"], { name: "main" });
  call.update(setTranscription, running);
  await toggleSubtitles(call);
  rejoin("PA_second");
  call.update(setTranscription, running);
  call.wait(60_000);
  assert.equal(call.state.subtitles.shown, true);
  rejoin("PA_third");
  call.wait(15_000);
  assert.deepEqual([call.state.subtitles.shown, call.take("resumeSubtitles"), call.notices],
    [false, [], [text("subtitlesStopped")]]);
});
