// The settings and the home screen against a simulated node, and a series in words.
import assert from "node:assert/strict";
import { test } from "node:test";
import { conflictsOf, editFields, resolveConflicts, valuesOf } from "../../../web/page/state/drafts.js";
import { ApiError } from "../client/api.js";
import { createMeeting, load, newMeetingForm, sectionsOf, startHome } from "../state/meetings.js";
import { fieldOfException } from "../state/occurrences.js";
import { describeLocalStart, describeSchedule } from "../state/schedule.js";
import {
  ORGANISER_FORM, deleteMeeting, droppedDates, pendingOnLink, removeDate, revoke, save, settingsForm, startSettings,
} from "../state/settings.js";
import { TestClient, startTab } from "./meetcall.mjs";
import "../../../../bench/e2e/lib/texts.mjs";

process.env.TZ = "America/New_York";
Object.defineProperty(navigator, "languages", { value: ["en-GB"], configurable: true });

const WEEKLY = { start: "2027-03-08T10:00", zone: "Europe/Paris", minutes: 60, repeat: "weekly" };
const SESSION = { user: { email: "odile@example.org" }, may_create: true };
const CANCELLED = { cancelled: true };

/** A node that stores `meeting`, and notes each PATCH in `saves`. open() shows the settings, as after a reload. */
function simulate(t, fields) {
  const { signal, pass } = startTab(t), client = new TestClient(), said = [];
  const node = {
    meeting: { title: "Budget", access: "link", attendance: false, role: "host", owns: true, exceptions: {}, ...fields },
    activity: {}, saves: [], client, pass, said,
    async open(more) {
      const settings = startSettings({
        session: SESSION, client, meeting: { ...node.meeting, ...more }, signal, navigate() {}, replaceURL() {},
        feedback: { confirm: (text) => said.push(text) },
      });
      await pass();
      return settings;
    },
  };
  client.routes["/state?occurrences=4"] = () => node.refusal ?? { meeting: node.meeting, ...node.activity };
  client.routes[""] = (body) => {
    node.saves.push(body && JSON.parse(JSON.stringify(body)));
    return node.respond?.() ?? Object.assign(node.meeting, body);
  };
  return node;
}

const edit = (state, fields) => editFields(state, settingsForm(state), fields);
const shown = ({ state }) => valuesOf(state, settingsForm(state));
const conflicts = ({ state }) => conflictsOf(state, settingsForm(state));

test("one save sends the changes of every card and no others, and the screen follows another host", async (t) => {
  const node = simulate(t, { chat: "everyone", schedule: WEEKLY }), settings = await node.open({ host_path: "/secret" });
  settings.update(edit, { title: "Closed session", chat: "off", minutes: "45" });
  node.meeting.access = "waiting_room";
  await node.pass(2100);
  assert.deepEqual([shown(settings).access, shown(settings).title], ["waiting_room", "Closed session"]);
  await settings.perform(save);
  assert.deepEqual(node.saves, [{
    title: "Closed session", chat: "off", schedule: { ...WEEKLY, minutes: 45, until: "" },
    seen: { title: "Budget", chat: "everyone", schedule: WEEKLY, exceptions: {} },
  }]);
  assert.deepEqual([node.said, settings.state.drafts, settings.state.meeting.host_path], [["Changes saved."], {}, "/secret"]);
  settings.update(removeDate);
  await settings.perform(save);
  assert.deepEqual(node.saves[1].schedule, {});
});

test("a refused save shows the conflict, and the user's choice decides the next one", async (t) => {
  const node = simulate(t), settings = await node.open();
  settings.update(edit, { access: "colleagues", attendance: true });
  node.meeting.access = "waiting_room";
  node.respond = () => new ApiError("settings_changed");
  await assert.rejects(settings.perform(save), { code: "settings_changed" });
  await node.pass();
  assert.deepEqual(conflicts(settings), ["access"]);
  await assert.rejects(settings.perform(save), { kind: "draftConflict" });
  assert.deepEqual([node.saves.length, node.said], [1, []]);
  node.respond = undefined;
  settings.update((state) => resolveConflicts(state, settingsForm(state), "mine"));
  await settings.perform(save);
  assert.deepEqual(node.saves[1].seen, { access: "waiting_room", attendance: false });
});

test("the draft survives an expired sign-in and a reload, and ends with the meeting", async (t) => {
  const node = simulate(t), settings = await node.open();
  settings.update(edit, { title: "Accounts" });
  node.refusal = new ApiError("forbidden");
  await node.pass(2100);
  assert.equal(settings.state.refusal, "forbidden");
  node.refusal = undefined;
  const reloaded = await node.open();
  assert.equal(shown(reloaded).title, "Accounts");
  await reloaded.perform(deleteMeeting);
  assert.equal(sessionStorage.length, 0);
});

test("a save is not confirmed until a typed organiser is added too", async (t) => {
  const node = simulate(t), settings = await node.open();
  settings.update(edit, { title: "Accounts" });
  settings.update(editFields, ORGANISER_FORM, { email: "denis@example.org" });
  node.client.routes["/organisers"] = new ApiError("unknown_user");
  await assert.rejects(settings.perform(save), { code: "unknown_user" });
  assert.deepEqual([node.said, Object.keys(settings.state.drafts)], [[], ["organiser"]]);
  node.client.routes["/organisers"] = node.meeting;
  await settings.perform(save);
  assert.deepEqual([node.said, settings.state.drafts, node.saves.length], [["Changes saved."], {}, 1]);
});

test("revoking says what is pending, and keeps the draft", async (t) => {
  const node = simulate(t), settings = await node.open();
  assert.deepEqual(pendingOnLink(settings.state), []);
  settings.update(edit, { title: "Accounts" });
  node.activity = { participants: 3, waiting: [{}], recording: true, stream: { state: "off" } };
  await node.pass(2100);
  assert.deepEqual(pendingOnLink(settings.state), [
    "3 participants are in the call.", "1 person is waiting to be admitted.", "A recording is running.",
    "Your changes to the settings are not saved.",
  ]);
  const response = Promise.withResolvers();
  node.client.routes["/revoke"] = () => response.promise;
  node.refusal = new ApiError("not_found");
  const revoked = settings.perform(revoke);
  await node.pass(5000);
  assert.equal(settings.state.refusal, "");
  node.refusal = undefined;
  response.resolve(node.meeting);
  await revoked;
  assert.equal(shown(settings).title, "Accounts");
});

test("a change of the series says which exceptions it drops, and does not send them", async (t) => {
  const node = simulate(t, { schedule: WEEKLY, exceptions: { "2027-03-15": CANCELLED } }), settings = await node.open();
  const moved = { start: "2027-03-23T09:00", minutes: 30 };
  node.activity = { occurrences: [{ date: "2027-03-22" }, { date: "2027-04-05" }] };
  node.respond = () => node.meeting;
  await node.pass(2100);
  settings.update(edit, {
    "2027-03-22": fieldOfException(WEEKLY, moved), "2027-04-05": fieldOfException(WEEKLY, CANCELLED), repeat: "monthly",
  });
  assert.deepEqual(droppedDates(settings.state), ["2027-03-15", "2027-03-22", "2027-04-05"]);
  settings.update(edit, { repeat: "weekly", until: "2027-03-31", "2027-03-15": fieldOfException(WEEKLY) });
  assert.deepEqual(droppedDates(settings.state), ["2027-04-05"]);
  await settings.perform(save);
  assert.deepEqual([node.saves[0].exceptions, settings.state.drafts], [{ "2027-03-15": null, "2027-03-22": moved }, {}]);
});

test("a cancellation conflicts with another host's new series, and is not confirmed by a node that ignores it", async (t) => {
  const node = simulate(t, { schedule: WEEKLY }), settings = await node.open();
  node.activity = { occurrences: [{ date: "2027-03-15" }] };
  await node.pass(2100);
  settings.update(edit, { "2027-03-15": fieldOfException(WEEKLY, CANCELLED) });
  node.respond = () => ({ ...node.meeting, exceptions: undefined });
  await assert.rejects(settings.perform(save), { code: "unavailable" });
  node.meeting.schedule = { ...WEEKLY, start: "2027-03-08T19:00" };
  await node.pass(2100);
  assert.deepEqual([conflicts(settings), node.said], [["2027-03-15"], []]);
});

test("a new meeting's draft stays until the meeting exists with its date", async (t) => {
  const { signal } = startTab(t), path = `/m/0123abcdefghij/${"k2".repeat(13)}`, sent = [], visited = [];
  let refusal = new ApiError("sign_in_required");
  const open = () => startHome({ session: SESSION, signal, navigate: (url) => visited.push(url) }, async (method, _, body) => {
    if (refusal) throw refusal;
    sent.push([method, body.schedule]);
    return { id: "m", path }; // as v1.4.0, which ignores the date
  });
  await assert.rejects(open().perform(load), refusal);
  open().update((state) => editFields(state, newMeetingForm(state), { start: WEEKLY.start, repeat: "weekly" }));
  await assert.rejects(open().perform(createMeeting), refusal);
  refusal = undefined;
  await open().perform(createMeeting);
  const schedule = { ...WEEKLY, zone: "America/New_York", until: "" };
  assert.deepEqual([sent, visited, sessionStorage.length], [[["POST", schedule], ["PATCH", schedule]], [`${path}#settings`], 0]);
});

test("the home screen lists meetings by their next start, whatever their zones", () => {
  const meetings = Object.entries({
    lastYear: { schedule: { start: "2026-06-01T10:00" }, next: null },
    undated: { next: null },
    paris: { schedule: WEEKLY, next: { start: "2027-03-29T10:00:00+02:00" } },
    ended: { schedule: { start: "2026-01-05T10:00", repeat: "weekly", until: "2026-12-28" }, next: null },
    tokyo: { schedule: WEEKLY, next: { start: "2027-03-29T16:00:00+09:00" } },
  }).map(([id, meeting]) => ({ id, ...meeting }));
  assert.deepEqual(sectionsOf(meetings).map(({ name, meetings: list }) => [name, ...list.map(({ id }) => id)]),
    [["upcoming", "tokyo", "paris"], ["undated", "undated"], ["past", "ended", "lastYear"]]);
});

test("a series is described by its next occurrence, also while only the reader has summer time", () => {
  const next = { start: "2027-03-15T10:00:00+01:00", end: "2027-03-15T10:45:00+01:00" };
  assert.match(describeSchedule({ schedule: WEEKLY, next }), /^Next: Monday,? 15 March 2027 at 10:00 \(Europe\/Paris\) · 45\smin/);
  assert.match(describeLocalStart(next), /15 March 2027 at 05:00$/);
  assert.equal(describeLocalStart({ start: "2027-03-15T10:00:00-04:00" }), "");
  assert.equal(describeSchedule({ schedule: WEEKLY, next: null }), "No further dates · Every week");
  assert.match(describeSchedule({ schedule: { ...WEEKLY, start: "2027-03-14T02:30" } }), /14 March 2027 at 02:30/);
});
