// The state of the page's groups, and what follows the user from room to room.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ApiError } from "../client/api.js";
import { keptChatsOf } from "../state/groups/debrief.js";
import { groupsAnnounced, startGroups } from "../state/groups/groups.js";
import { MAIN_ROOM, accompany, assign, groupOf, groupsOf, rename } from "../state/groups/layout.js";
import { messageForm, sendMessage, unsentMessage } from "../state/groups/message.js";
import { latecomersOf } from "../state/groups/overview.js";
import {
  attendanceOf, clearSeats, editSeating, openGroups, plannerForm, reopenGroups, setCount, setMode, unattached,
} from "../state/groups/planner.js";
import { pendingInGroups, setTimer, timerForm } from "../state/groups/requests.js";
import { select } from "../state/groups/selection.js";
import { t as text } from "../../../web/page/i18n.js";
import { receiveMessage, removeMessage } from "../../../web/page/state/chat.js";
import { acceptAudience, editFields, resolveConflicts } from "../../../web/page/state/drafts.js";
import { openPanel } from "../../../web/page/state/panels.js";
import { resumeSubtitles, setTranscription, toggleSubtitles } from "../../../web/page/state/subtitles.js";
import { STOPPED } from "../../../web/page/state/transcript.js";
import { role, startCall } from "./meetcall.mjs";
import { TestCall, info } from "../../../../bench/e2e/test/pagecall.mjs";

const guests = (count) => Array.from({ length: count }, (_, i) => ({ id: `guest-${i}`, role: "guest" }));
const sizesOf = ({ state }) => groupsOf(state.planner.seating).map(({ members }) => members.length);
const seatOf = ({ state }, id) => groupOf(state.planner.seating, id);
const type = (groups, formOf, fields) => groups.update((state) => editFields(state, formOf(state), fields));

/** A host with the panel open. The function report changes the server's overview, and lets the page read it. */
async function startPanel(t, given) {
  const world = startCall(t, role("host")), overview = { groups: [], own: "", left_ms: 0, people: [], ...given };
  world.client.routes["/groups"] = world.client.routes["/groups?people"] = overview;
  world.call.update(openPanel, "groups");
  const groups = startGroups(world.context, world.call);
  await world.pass();
  const report = (changes) => Object.assign(overview, changes) && world.pass(2100);
  return { ...world, groups, report };
}

test("random groups are even and have no host, and a latecomer moves nobody", async (t) => {
  const { groups, report } = await startPanel(t, { people: [{ id: "host-x", role: "host" }, { id: "", role: "" }, ...guests(7)] });
  const seats = () => guests(7).map(({ id }) => seatOf(groups, id)), drawn = seats();
  await report({});
  assert.deepEqual([seats(), groups.state.drafts], [drawn, {}], "looking at the planner is no draft");
  for (const typed of ["3", "", "51", "1.5"]) groups.update(editSeating, setCount, typed);
  assert.deepEqual(sizesOf(groups), [3, 2, 2]);
  const before = seats();
  await report({ people: guests(8) });
  assert.deepEqual([sizesOf(groups), seats()], [[3, 3, 2], before]);
});

test("assigning by hand starts from the random groups, and a free choice from none", async (t) => {
  const { client, groups } = await startPanel(t, { people: [...guests(3), { id: "phone-x", role: "phone" }] });
  groups.update(editSeating, setMode, "hand");
  groups.update(editSeating, assign, ["guest-0"], MAIN_ROOM);
  assert.deepEqual(sizesOf(groups).sort(), [1, 2]);
  groups.update(editSeating, setMode, "choose");
  await groups.perform(openGroups, "n");
  const [[, request]] = client.takePosts();
  assert.deepEqual([request.groups.flatMap(({ members }) => members), request.choose, groups.state.drafts], [[], true, {}]);
});

test("a plan's member keeps their group as a host, until that group goes", async (t) => {
  const plan = { groups: [{ name: "A", members: [] }, { name: "B", members: [{ id: "user-x" }] }] };
  const { groups } = await startPanel(t, { plan });
  assert.equal(seatOf(groups, "host-x"), 1);
  groups.update(editSeating, setCount, "1");
  assert.equal(seatOf(groups, "host-x"), MAIN_ROOM);
  assert.deepEqual(groupsOf(groups.state.planner.seating), [{ name: "A", members: [] }]);
});

test("a host's seating outlasts a reload, another host's groups, and the reopening of earlier ones", async (t) => {
  const { call, client, context, groups, pass, report } = await startPanel(t, { people: guests(6) });
  groups.update(editSeating, rename, 0, "Budget");
  const { seating } = groups.state.planner;
  await report({ groups: [{ id: "a-1", name: "A" }] });
  await assert.rejects(groups.perform(openGroups, "n"), { code: "groups_open" });
  await report({ groups: [] });
  await groups.perform(reopenGroups, { groups: [{ name: "A", members: [] }] }, "n");
  assert.deepEqual(client.takePosts()[0][1].groups, [{ name: "A", members: [] }]);
  const reloaded = startGroups(context, call);
  await pass();
  assert.deepEqual([groups.state.planner.seating, reloaded.state.planner.seating], [seating, seating]);
});

test("the planner follows the prepared groups, and shows a conflict once the host has changed them", async (t) => {
  const planOf = (name) => ({ groups: [{ name, members: [] }] });
  const { client, groups, report } = await startPanel(t, { plan: planOf("A") });
  await report({ plan: planOf("B") });
  assert.deepEqual(groups.state.planner.seating.names, ["B"]);
  groups.update(editSeating, rename, 0, "Mine");
  await report({ plan: planOf("C") });
  await assert.rejects(groups.perform(openGroups, "n"), { kind: "draftConflict" });
  groups.update((state) => resolveConflicts(state, plannerForm(state), "theirs"));
  await groups.perform(openGroups, "n");
  assert.equal(client.takePosts()[0][1].groups[0].name, "C");
});

test("participants who leave keep their seats, are counted, and leave the selection", async (t) => {
  const { groups, report } = await startPanel(t, { people: guests(4) });
  const staying = guests(4).filter(({ id }) => seatOf(groups, id) === 0);
  groups.update(select, guests(4).map(({ id }) => id));
  await report({ people: staying });
  assert.deepEqual([attendanceOf(groups.state.planner), sizesOf(groups), groups.state.selection],
    [{ sizes: [2, 0], absent: 2 }, [2, 2], staying.map(({ id }) => id)]);
});

test("the countdown warns once, and again after an extension", async (t) => {
  const { call, client, clock, context, pass } = startCall(t), warnings = [];
  let endsAt = 61_450;
  client.routes["/groups"] = () => ({ groups: [{ id: "a", name: "A" }], own: "a", left_ms: Math.max(1, endsAt - clock.now) });
  call.subscribe((state, before) => state.notices.queue !== before.notices.queue && warnings.push(clock.now));
  const groups = startGroups(context, call);
  await pass(2000);
  groups.update(groupsAnnounced, {});
  await pass(100);
  assert.equal(groups.state.countdown.seconds, 60);
  endsAt += 10_000;
  groups.update(groupsAnnounced, {});
  await pass(70_000);
  assert.deepEqual([warnings, groups.state.countdown.seconds], [[1500, 11_500], 0]);
});

test("a host gets a planner while the panel is open, and hears each call for help once", async (t) => {
  const { call, client, context, pass, takeTones } = startCall(t, role("host"));
  const overview = client.routes["/groups"] = { groups: [], own: "", left_ms: 0 };
  client.routes["/groups?people"] = () => ({ ...overview, people: guests(2) });
  const groups = startGroups(context, call);
  await pass();
  assert.equal(groups.state.planner, undefined);
  call.update(openPanel, "groups");
  await pass(100);
  assert.deepEqual(sizesOf(groups), [1, 1]);
  overview.groups = [{ id: "a", name: "A", help: true }];
  await pass(6000);
  assert.deepEqual([groups.state.planner, takeTones(), pendingInGroups(groups.state)],
    [undefined, ["knock"], ["Calling a host: A"]]);
});

test("when the groups close, a participant loses their panel, and keeps the hosts' message once", async (t) => {
  const { call, client, context, pass, takeTones } = startCall(t);
  const overview = client.routes["/groups"] = { groups: [{ id: "a", name: "A", help: true }], own: "a", left_ms: 0 };
  const groups = startGroups(context, call);
  await pass();
  call.update(openPanel, "groups");
  for (let i = 0; i < 2; i++) groups.update(groupsAnnounced, { id: "1", from: "Ada", text: "Five minutes" });
  assert.match(call.notices[0], /Five minutes/);
  assert.deepEqual([call.state.panel, takeTones(), groups.state.debrief.announcements.length], ["groups", ["message"], 1]);
  overview.groups = [];
  groups.update(groupsAnnounced, {});
  await pass(100);
  assert.deepEqual([call.state.panel, call.state.chat.messages.length, call.notices[1]], ["", 1, text("groupsOver")]);
});

test("what a host has typed for some groups does not reach the next unasked", async (t) => {
  const { call, client, groups, report } = await startPanel(t, { groups: [{ id: "a-1", name: "A" }] });
  type(groups, messageForm, { text: "Finish now" });
  type(groups, timerForm, { minutes: "1" });
  assert.deepEqual(pendingInGroups(groups.state), [text("groupsMessageUnsent")]);
  await report({ groups: [] });
  assert.ok(call.notices.includes(text("groupsMessageUnsent")));
  await report({ groups: [{ id: "b-1", name: "A" }] });
  await assert.rejects(groups.perform(sendMessage, "n"), { kind: "draftAudience" });
  groups.update((state) => acceptAudience(state, messageForm(state)));
  await groups.perform(sendMessage, "n");
  await groups.perform(setTimer);
  assert.deepEqual(client.takePosts(), [
    ["/groups/message", { text: "Finish now", opening: "b-1", nonce: "n" }], ["/groups/timer", { opening: "b-1", seconds: 0 }],
  ]);
});

test("a message to all groups stays until it has arrived, and so does what is typed meanwhile", async (t) => {
  const { client, groups } = await startPanel(t, { groups: [{ id: "a-1", name: "A" }] });
  type(groups, messageForm, { text: "Finish" });
  client.routes["/groups/message"] = new ApiError("unavailable");
  await assert.rejects(groups.perform(sendMessage, "first"));
  client.routes["/groups/message"] = {};
  await groups.perform(sendMessage, "second");
  assert.equal(unsentMessage(groups.state), "");
  type(groups, messageForm, { text: "Finish" });
  const sent = groups.perform(sendMessage, "third");
  type(groups, messageForm, { text: "Thanks" });
  await sent;
  assert.deepEqual([client.takePosts().map(([, { nonce }]) => nonce), unsentMessage(groups.state)],
    [["first", "first", "third"], "Thanks"]);
});

test("an interpreter shares the group of those who need them, however the groups are drawn or changed", async (t) => {
  const { groups } = await startPanel(t, { people: [...guests(9), { id: "guest-i", role: "guest", interpreter: true }] });
  const party = ["guest-i", "guest-2", "guest-5"], rooms = () => party.map((id) => seatOf(groups, id));
  let x = 1;
  t.mock.method(Math, "random", () => (x = (x * 48271) % 2147483647) / 2147483647);
  for (let round = 1; round <= 50; round++) {
    groups.update((state) => { state.drafts = {}; });
    assert.deepEqual([unattached(groups.state.planner).length, rooms()[0]], [1, MAIN_ROOM]);
    groups.update(editSeating, accompany, party, party[0]);
    for (const step of [[setCount, "3"], [clearSeats], [assign, ["guest-5"], round % 3]]) {
      assert.ok(rooms()[0] !== MAIN_ROOM && new Set(rooms()).size === 1, `round ${round}: ${rooms()}`);
      groups.update(editSeating, ...step);
    }
    assert.deepEqual([rooms(), groups.state.planner.seating.parties], [party.map(() => round % 3), [party]]);
  }
});

test("a host hears of each latecomer once", async (t) => {
  const { groups, report, takeTones } = await startPanel(t, { groups: [{ id: "a", name: "A" }], own: "a" });
  for (let i = 0; i < 3; i++) await report({ latecomers: ["Zoé"] });
  assert.deepEqual([latecomersOf(groups.state), takeTones()], [["Zoé"], ["knock"]]);
});

/** Starts a session in another room, as after a move. */
function move(call, name) {
  call.connection("rejoining");
  call.join(info("me", { sid: `PA_${name}` }), ["ada"], { name });
  call.connection("connected");
}

test("a group's chat and the hosts' messages outlast the return and a reload, but not a new visit", async (t) => {
  const { call, client, context, pass } = startCall(t);
  const texts = (messages) => messages.map((message) => message.text).join();
  const kept = ({ state }) => keptChatsOf(state).map(({ title, messages }) => `${title}: ${texts(messages)}`);
  client.routes["/groups"] = { groups: [{ id: "a", name: "Budget" }], own: "", left_ms: 0 };
  const groups = startGroups(context, call);
  await pass();
  call.update(receiveMessage, { id: "1", from: "ada", text: "main" });
  move(call, "main-group-a");
  call.update(receiveMessage, { id: "2", from: "ada", text: "our idea" });
  call.update(receiveMessage, { id: "3", from: "ada", text: "an insult" });
  call.update(removeMessage, { id: "3", from: "ada" });
  call.update(({ chat }) => {
    chat.messages = [...chat.messages, { ...chat.messages[0], key: "own", from: "me", mine: true, text: "lost", delivery: "pending" }];
  });
  assert.deepEqual(groups.state.debrief.chats[0].messages.map((message) => message.text), ["our idea"]);
  call.update(({ chat }) => { chat.messages = chat.messages.slice(0, -1); });
  groups.update(groupsAnnounced, { id: "a", from: "Odile", text: "five minutes" });
  move(call, "main");
  assert.deepEqual([kept(groups), texts(call.state.chat.messages), call.state.chat.unread],
    [["Budget: our idea"], "five minutes", []]);

  const reloaded = new TestCall();
  assert.deepEqual([kept(startGroups(context, reloaded)), texts(reloaded.state.chat.messages)],
    [["Budget: our idea"], "five minutes"]);
  assert.deepEqual(kept(startGroups(context, new TestCall([], { self: info("other") }))), []);
  assert.doesNotMatch(JSON.stringify({ ...sessionStorage }), /our idea/);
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
