// The hosts' screen of a meeting's files, and that of a shared link, against a simulated node.
import assert from "node:assert/strict";
import { test } from "node:test";
import { conflictsOf, editFields, resolveConflicts } from "../../../web/page/state/drafts.js";
import { strings } from "../../../../bench/e2e/lib/texts.mjs";
import { ApiError, POLL_INTERVAL } from "../client/api.js";
import { downloadAttendance, toggleAttendance } from "../state/attendance.js";
import { findText } from "../state/calls.js";
import { closeEditor, openEditor, saveCorrections } from "../state/documenteditor.js";
import { documentOf } from "../state/documents.js";
import { excerptOf, toggleExcerpt } from "../state/excerpts.js";
import { toggleReader } from "../state/files.js";
import { addEntry, setEntry } from "../state/minuteseditor.js";
import { toggleClip } from "../state/passageplayer.js";
import { setText } from "../state/passages.js";
import { play, subtitlesOf } from "../state/playback.js";
import { startRecordings } from "../state/recordings.js";
import { deleteFile, hasCorrections, orphansOf, pendingOf } from "../state/review.js";
import { currentHit, hitsOf, moveHit, setQuery } from "../state/search.js";
import { openLink, startSharedFiles } from "../state/sharedfiles.js";
import { saveLink } from "../state/sharing.js";
import { PASSAGE_CONTROL, breakLine, correct } from "../state/transcripteditor.js";
import { startTab } from "./meetcall.mjs";

const STARTED = "2027-03-22T10:00:00Z";
const file = (id, kind, more) =>
  ({ id, kind, state: "ready", started: STARTED, formats: [{ format: "json", url: id }], ...more });
const edition = (name, { id, kind }, version) => file(`${name}-${kind}`, kind, { version, edition: name, original: id });
const RECORDING = file("a", "recording", { duration_s: 60 });
const TRANSCRIPT = file("a-transcript", "transcript", { version: "1" });
const MINUTES = file("a-minutes", "minutes", { version: "1" });
const EDITED = edition("edited", TRANSCRIPT, "2"), EDITED_MINUTES = edition("edited", MINUTES, "2");
const APPROVED = edition("approved", TRANSCRIPT, "3"), APPROVED_MINUTES = edition("approved", MINUTES, "3");
const transcript = (...texts) =>
  ({ started: STARTED, segments: texts.map((text, i) => ({ start: 5 * i, end: 5 * i + 4, name: "Ann", text })) });
const minutes = (summary) => ({ summary, decisions: ["Build"], decision_times: [5], actions: null });

/** A tab on the screen. Its node lists `items`, serves `documents`, and notes the changes that it is asked for. */
async function openScreen(t, items) {
  const tab = startTab(t), clips = [], saved = [];
  const node = {
    items, shares: [], read: [], changes: [],
    documents: {
      [TRANSCRIPT.id]: transcript("one two", "three"), [EDITED.id]: transcript("one two", "corrected"),
      [APPROVED.id]: transcript("approved"), [MINUTES.id]: minutes("Agreed"), [EDITED_MINUTES.id]: minutes("Theirs"),
    },
    list: () => structuredClone({ items: node.items, shares: node.shares, attendance: true }),
    change: () => null,
  };
  const client = {
    id: "meeting",
    async request(method, route, { body } = {}) {
      if (method === "GET") return node.list(route);
      node.changes.push([route, JSON.parse(JSON.stringify(body ?? null))]);
      return node.change();
    },
    post: (route, body) => client.request("POST", route, { body }),
    async fetch(method, url) {
      if (method === "GET") node.read.push(url);
      return { json: async () => structuredClone(node.documents[url] ?? {}) };
    },
  };
  const browser = {
    isVisible: () => true, saveFile: (download) => saved.push(download),
    clips: {
      play: (clip) => new Promise((resolve) => { clips.push({ ...clip, resolve }); }),
      stop: () => Object.assign(clips.at(-1), { stopped: true }).resolve(),
    },
  };
  let visit;
  const screen = {
    ...tab, node, client, clips, saved,
    get state() { return screen.loop.state; },
    /** Only what the tab has stored remains. */
    async reload(user = { email: "host@example.org" }) {
      visit?.abort();
      visit = new AbortController();
      const signal = AbortSignal.any([visit.signal, tab.signal]);
      screen.loop = startRecordings({ session: { user }, client, meeting: { title: "Council" }, signal }, browser);
      await tab.pass();
    },
    async list(...changed) {
      node.items = changed;
      await tab.pass(POLL_INTERVAL + 500);
    },
    editions: ({ id }) => findText(screen.state.calls, id),
    edit: (item) => screen.loop.perform(openEditor, screen.editions(item)),
    type: (position, text) => screen.loop.update(correct, (draft) => setText(draft, draft.passages[position].id, text)),
    texts: () => screen.state.editor.draft.passages.map(({ text }) => text),
    links: () => Object.values(screen.state.links).flat(),
  };
  await screen.reload();
  return screen;
}

const refuse = (code) => () => Promise.reject(new ApiError(code));

test("a poll keeps the player, and reads a text again only if it has changed and is shown", async (t) => {
  const screen = await openScreen(t, [RECORDING, TRANSCRIPT]), { node, loop } = screen;
  await screen.list(RECORDING, TRANSCRIPT);
  await loop.perform(play, RECORDING);
  assert.deepEqual(node.read, [TRANSCRIPT.id]);
  const { a: playback } = loop.state.playback;
  loop.update(toggleReader, TRANSCRIPT.id, false);
  await screen.list({ ...RECORDING, missing: [{ where: "after" }] }, TRANSCRIPT, EDITED);
  assert.equal(loop.state.playback.a, playback);
  assert.deepEqual(subtitlesOf(loop.state, "a").map((item) => documentOf(loop.state, item).content),
    [node.documents[EDITED.id]]);
  await screen.list(TRANSCRIPT, { ...EDITED, version: "3" });
  assert.deepEqual([node.read, loop.state.documents], [[TRANSCRIPT.id, EDITED.id], {}]);
});

test("a slow poll does not bring a deleted file back", async (t) => {
  const { node, loop, pass } = await openScreen(t, [RECORDING]), slow = Promise.withResolvers();
  node.list = () => slow.promise;
  await pass(POLL_INTERVAL + 500);
  node.list = () => ({ items: [] });
  await loop.perform(deleteFile, loop.state.calls[0].recordings[0]);
  slow.resolve({ items: [RECORDING] });
  await pass();
  assert.deepEqual(loop.state.calls, []);
});

test("corrections outlast the editor, an expired sign-in and a reload, until they have arrived", async (t) => {
  const screen = await openScreen(t, [TRANSCRIPT, MINUTES]), { node } = screen, { list } = node;
  await screen.edit(MINUTES);
  screen.loop.update(addEntry, screen.state.editor.form, "actions");
  screen.loop.update(setEntry, screen.state.editor.form, "actions", 0, "Pay");
  screen.loop.update(closeEditor);
  await screen.edit(TRANSCRIPT);
  screen.type(1, "four");
  node.list = node.change = refuse("sign_in_required");
  await assert.rejects(screen.loop.perform(saveCorrections));
  await screen.pass(POLL_INTERVAL + 500);
  assert.equal(screen.state.refusal.code, "sign_in_required");

  Object.assign(node, { list, change: () => null, changes: [] });
  await screen.reload({ email: "other@example.org" });
  assert.equal(hasCorrections(screen.state, TRANSCRIPT.id), false);
  await screen.reload();
  for (const item of [TRANSCRIPT, MINUTES]) {
    assert.equal(hasCorrections(screen.state, item.id), true);
    await screen.edit(item);
    await screen.loop.perform(saveCorrections);
  }
  const [[, { segments }], [route, { version, decisions, actions }]] = node.changes;
  assert.deepEqual(segments.changes, [{ index: 1, end: 9, name: "Ann", text: "four" }]);
  assert.deepEqual([route, version, decisions, actions],
    ["/files/a-minutes/edit", "1", [{ text: "Build", time: 5 }], [{ text: "Pay", time: 0 }]]);
  await screen.reload();
  assert.deepEqual([screen.state.drafts, screen.state.editor], [{}, undefined]);
});

test("the stored draft of a long transcript has only what was corrected", async (t) => {
  const screen = await openScreen(t, [TRANSCRIPT]);
  screen.node.documents[TRANSCRIPT.id] = transcript(...Array(1800).fill("Le budget est voté. ".repeat(5)));
  await screen.edit(TRANSCRIPT);
  screen.type(900, "Non.");
  assert.ok(JSON.stringify(screen.state.drafts).length < 400);
});

test("a save after another host's is refused, shows the conflict, and keeps both sides", async (t) => {
  const screen = await openScreen(t, [TRANSCRIPT]), { node, loop } = screen;
  await screen.edit(TRANSCRIPT);
  screen.type(0, "mine");
  screen.type(1, "also mine");
  Object.assign(node, { items: [TRANSCRIPT, EDITED], change: refuse("document_changed") });
  await assert.rejects(loop.perform(saveCorrections), { code: "document_changed" });
  await screen.pass();
  const { form } = loop.state.editor;
  assert.deepEqual(conflictsOf(loop.state, form).map((field) => form.stored[field].text), ["corrected"]);
  assert.deepEqual(screen.texts(), ["mine", "also mine"]);
  node.change = () => null;
  await assert.rejects(loop.perform(saveCorrections), { kind: "draftConflict" });
  loop.update(resolveConflicts, form, "theirs");
  assert.deepEqual(screen.texts(), ["mine", "corrected"]);
  await loop.perform(saveCorrections);
  assert.deepEqual(node.changes.map(([, { version, segments }]) => [version, segments.changes.length]), [["1", 2], ["2", 1]]);
});

test("saving minutes keeps the parts that another host has changed", async (t) => {
  const screen = await openScreen(t, [MINUTES]), { node, loop } = screen;
  await screen.edit(MINUTES);
  loop.update(setEntry, loop.state.editor.form, "decisions", 0, "Demolish");
  await screen.list(MINUTES, EDITED_MINUTES);
  await loop.perform(saveCorrections);
  const [[, { version, summary, decisions }]] = node.changes;
  assert.deepEqual([version, summary, decisions], ["2", "Theirs", [{ text: "Demolish", time: 5 }]]);
});

test("what is typed during a save stays, and is no conflict with that save", async (t) => {
  const screen = await openScreen(t, [TRANSCRIPT]), { node, loop } = screen, slow = Promise.withResolvers();
  await screen.edit(TRANSCRIPT);
  screen.type(1, "corrected");
  node.change = () => slow.promise;
  const saving = loop.perform(saveCorrections);
  screen.type(1, "corrected twice");
  node.items = [TRANSCRIPT, EDITED];
  slow.resolve(null);
  await saving;
  await screen.edit(TRANSCRIPT);
  assert.deepEqual([screen.texts(), conflictsOf(loop.state, loop.state.editor.form)], [["one two", "corrected twice"], []]);
});

test("approving, rewriting and deleting name the unsaved corrections and the links", async (t) => {
  const screen = await openScreen(t, [TRANSCRIPT, MINUTES]), { node, loop } = screen, { en } = strings;
  const pending = (item, action) => pendingOf(loop.state, screen.editions(item), action);
  assert.deepEqual(pending(TRANSCRIPT, "delete"), []);
  await screen.edit(TRANSCRIPT);
  screen.type(0, "mine");
  loop.update(closeEditor);
  node.shares = [{ id: "x", items: [APPROVED.id] }];
  await screen.list(TRANSCRIPT, APPROVED, MINUTES);
  for (const action of ["approve", "delete"]) {
    assert.deepEqual(pending(TRANSCRIPT, action),
      [en[`pendingCorrections_${action}`], en[`pendingLinks_${action}`].one.replace("{n}", "1")]);
  }
  assert.deepEqual(pending(MINUTES, "rewrite"), [en.pendingTranscript]);

  await screen.list(MINUTES); // by a node that is behind
  assert.deepEqual(orphansOf(loop.state), [TRANSCRIPT.id]);
  await screen.list(TRANSCRIPT);
  await loop.perform(deleteFile, screen.editions(TRANSCRIPT));
  assert.deepEqual(loop.state.drafts, {});
});

test("an excerpt that is closed while it loads stays closed, and one of a deleted transcript says so", async (t) => {
  const screen = await openScreen(t, [MINUTES, TRANSCRIPT]), { loop } = screen;
  const toggle = () => loop.perform(toggleExcerpt, "entry", { minutes: MINUTES, span: { start: 5, end: 5 } });
  loop.update(toggleReader, TRANSCRIPT.id, false);
  await Promise.all([toggle(), toggle()]);
  assert.equal(excerptOf(loop.state, "entry"), undefined);
  await toggle();
  assert.equal(excerptOf(loop.state, "entry").cited[0].text, "three");
  await screen.list(MINUTES);
  assert.equal(excerptOf(loop.state, "entry").reason, strings.en.transcriptDeleted);
});

test("Enter splits a passage or inserts one beside it, and stops its playback", async (t) => {
  const screen = await openScreen(t, [RECORDING, TRANSCRIPT]), { loop, clips } = screen;
  await screen.edit(TRANSCRIPT);
  const [first, second] = loop.state.editor.draft.passages;
  loop.update(toggleClip, PASSAGE_CONTROL, first);
  await screen.pass();
  assert.deepEqual(clips.map(({ start, end, stopped }) => [start, end, stopped]), [[0, 4.25, undefined]]);
  const enter = (id, offset) => {
    loop.update(breakLine, id, offset);
    return loop.state.editor.outcome.caret;
  };
  assert.deepEqual([enter(first.id, 3), enter(second.id, 0), enter(second.id, 5)], [0, 0, 0]);
  assert.equal(enter(loop.state.editor.current, 0), undefined);
  assert.deepEqual(screen.texts(), ["one", "two", "", "three", ""]);
  assert.deepEqual([clips[0].stopped, loop.state.editor.playing], [true, undefined]);
});

test("a node that does not know revisions gets its own error", async (t) => {
  const screen = await openScreen(t, [TRANSCRIPT]);
  await screen.edit(TRANSCRIPT);
  screen.type(0, "mine");
  screen.node.change = refuse("invalid");
  await assert.rejects(screen.loop.perform(saveCorrections), { code: "revision_unsupported" });
});

test("a link has only the chosen files, which are recordings and approved documents", async (t) => {
  const later = { ...APPROVED_MINUTES, started: "2027-04-01T10:00:00Z" };
  const screen = await openScreen(t, [RECORDING, TRANSCRIPT, EDITED, MINUTES, later]), { node, loop } = screen;
  const [link] = screen.links(), ids = (items) => items.map(({ id }) => id);
  assert.deepEqual([ids(link.choices), ids(link.unapproved)], [[RECORDING.id, later.id], [TRANSCRIPT.id]]);
  await assert.rejects(loop.perform(saveLink, link, "x"), { code: "nothing_chosen" });
  loop.update(editFields, link.form, { [later.id]: true });
  await loop.perform(saveLink, link, "x");
  assert.deepEqual([node.changes, loop.state.drafts], [[["/shares", { id: "x", files: [later.id] }]], {}]);
});

test("a change to a link does not put back a file that another host has taken out", async (t) => {
  const screen = await openScreen(t, [RECORDING, TRANSCRIPT, APPROVED, MINUTES, APPROVED_MINUTES]), { node, loop } = screen;
  node.shares = [{ id: "x", items: [RECORDING.id, APPROVED_MINUTES.id] }];
  await screen.list(...node.items);
  loop.update(editFields, screen.links()[0].form, { [APPROVED.id]: true });
  Object.assign(node, { shares: [{ id: "x", items: [APPROVED_MINUTES.id] }], change: refuse("share_changed") });
  await assert.rejects(loop.perform(saveLink, screen.links()[0], ""), { code: "share_changed" });
  await screen.pass();
  node.change = () => null;
  await loop.perform(saveLink, screen.links()[0], "");
  assert.deepEqual(node.changes[1][1], { id: "x", files: [APPROVED_MINUTES.id, APPROVED.id], seen: [APPROVED_MINUTES.id] });
});

test("the shared player's subtitles are the link's own transcript", async (t) => {
  const { node, client, signal } = await openScreen(t, []);
  for (const [items, want] of [[[RECORDING, APPROVED], [node.documents[APPROVED.id]]], [[RECORDING], []]]) {
    const loop = startSharedFiles({ client, signal });
    node.items = items;
    await loop.perform(openLink, "key");
    loop.update(toggleReader, APPROVED.id, false);
    await loop.perform(play, RECORDING);
    assert.deepEqual(subtitlesOf(loop.state, "a").map((item) => documentOf(loop.state, item).content), want);
  }
});

test("a search ignores case and accents, and marks the letters as they are written", () => {
  for (const [text, query, want] of [
    ["L’École et l'ecole", " l'ÉCOLE ", ["L’École", "l'ecole"]],
    ["Cœur, coeur", "oeu", ["œu", "oeu"]],
    ["Straße, große", "s", ["S", "ß", "ß"]],
    ["re\u0301sume\u0301 😀 résumé", "sume", ["sume\u0301", "sumé"]],
    ["\u0301ΟΔΟΣ 한국", "οδος 한국", ["ΟΔΟΣ 한국"]],
    ["a (b) .*", ".*", [".*"]],
    ["anything", " \u0301", []],
  ]) {
    assert.deepEqual(hitsOf([{ text }], query).map(({ from, to }) => text.slice(from, to)), want, query);
  }
});

test("the hits wrap around, follow a correction, and lead to their place in the recording", async (t) => {
  const late = { ...RECORDING, started: "2027-03-22T10:00:02Z" };
  const screen = await openScreen(t, [late, TRANSCRIPT]), { loop } = screen, { id } = TRANSCRIPT;
  loop.update(setQuery, id, "T");
  loop.update(moveHit, id, -1);
  const { segment, place } = currentHit(loop.state, id);
  assert.deepEqual([loop.state.searches[id].hits.length, segment.text, place.start], [2, "three", 3]);
  await loop.perform(play, place.recording, place.start);
  assert.equal(loop.state.playback.a.start.position, 3);
  await screen.list(late, TRANSCRIPT, EDITED);
  assert.equal(currentHit(loop.state, id).segment.text, "corrected");
});

test("the table and the file have one row for a user who has become a host", async (t) => {
  const { node, loop, saved } = await openScreen(t, []), DAY = 86_400;
  const visit = (attendee, from) => ({ attendee, name: "Ann", joined_s: DAY / 2 + from, left_s: DAY / 2 + from + 60 });
  node.list = () => ({ visits: [visit("user-a", 0), visit("host-a", 60), visit("host-a", DAY)] });
  await loop.perform(toggleAttendance, true);
  assert.deepEqual(loop.state.attendance.days.map(({ seconds }) => seconds), [60, 120]);
  await loop.perform(downloadAttendance);
  assert.equal((await saved[0].content.text()).match(/Ann/g).length, 2);
});
