// The state of the meeting service's screens outside the call, against a simulated node.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settled } from "node:timers/promises";
import { ApiError } from "../client/api.js";
import { MinutesEditor, addEntry, setEntry } from "../state/minuteseditor.js";
import { Recordings } from "../state/recordings.js";
import { PASSAGE_CONTROL, TranscriptEditor } from "../state/transcripteditor.js";
import { use } from "../../../web/page/i18n.js";
import { strings } from "../../../../bench/e2e/lib/texts.mjs";

use("en", strings.en);

const STARTED = "2027-03-22T10:00:00Z";
const file = (id, kind, more) =>
  ({ id, kind, state: "ready", started: STARTED, formats: [{ format: "json", url: id }], ...more });
const RECORDING = file("a", "recording", { duration_s: 60 });
const TRANSCRIPT = file("a-transcript", "transcript", { version: "1" });
const MINUTES = file("a-minutes", "minutes", { version: "1" });
const EDITION = file("a_edited-transcript", "transcript", { version: "2", edition: "edited", original: TRANSCRIPT.id });
const transcript = (...texts) =>
  ({ started: STARTED, segments: texts.map((text, i) => ({ start: 5 * i, end: 5 * i + 4, name: "Ann", text })) });

/** A screen's context. Its node lists `items`, serves `documents`, and notes the changes that it is asked for. */
function simulate(items, meeting) {
  const node = {
    items, read: [], changes: [],
    documents: {
      [TRANSCRIPT.id]: transcript("one two", "three"), [EDITION.id]: transcript("corrected"),
      [MINUTES.id]: { summary: "Agreed", decisions: ["Build"], decision_times: [5], actions: null },
    },
    respond: (method) => (method === "GET" ? { items: node.items } : null),
  };
  const client = {
    async request(method, route, { body } = {}) {
      if (method !== "GET") node.changes.push([route, body]);
      return node.respond(method);
    },
    post: (route, body) => client.request("POST", route, { body }),
    async fetch(method, url) {
      if (method === "GET") node.read.push(url);
      return Response.json(node.documents[url] ?? {});
    },
  };
  const { signal } = new AbortController();
  return { node, context: { client, meeting, signal, feedback: { confirm() {} }, replaceURL() {} } };
}

async function openRecordings(items) {
  const { node, context } = simulate(items), recordings = new Recordings(context);
  async function list(...changed) {
    node.items = changed;
    await recordings.refresh();
    await settled();
  }
  const card = ({ id }) => {
    const [call] = recordings.state.calls;
    return recordings.cardOf(call, [...call.recordings, ...call.texts].find(({ original }) => original.id === id));
  };
  await list(...items);
  return { node, recordings, list, card };
}

test("a poll keeps the player, and reads a text again only if it has changed and is open", async () => {
  const { node, list, card } = await openRecordings([RECORDING, TRANSCRIPT]);
  await list({ ...RECORDING }, { ...TRANSCRIPT });
  assert.deepEqual(node.read, [TRANSCRIPT.id]);
  await card(RECORDING).play();
  await list({ ...RECORDING, missing: [{ where: "after" }] }, TRANSCRIPT, EDITION);
  const { source, subtitles } = card(RECORDING).state;
  assert.equal(source, RECORDING.id);
  assert.deepEqual(subtitles.flatMap(({ cues }) => cues.map(({ text }) => text)), ["Ann: corrected"]);
  const [edited, original] = card(TRANSCRIPT).state.readers;
  assert.deepEqual([edited.content.segments[0].text, edited.open, original.open], ["corrected", true, false]);

  card(TRANSCRIPT).toggle(edited.key, false);
  await list(RECORDING, TRANSCRIPT, { ...EDITION, version: "3" });
  assert.equal(card(TRANSCRIPT).state.readers[0].content, undefined);
});

test("a slow poll does not bring a deleted file back", async () => {
  const { node, recordings, card } = await openRecordings([RECORDING]);
  let arrive;
  node.respond = () => new Promise((resolve) => { arrive = resolve; });
  const poll = recordings.refresh();
  node.respond = () => ({ items: [] });
  await card(RECORDING).delete();
  arrive({ items: [RECORDING] });
  await poll;
  assert.deepEqual(recordings.state.calls, []);
});

test("only recordings and approved documents are offered for sharing", async () => {
  const approved = { ...EDITION, id: "approved", edition: "approved", started: "2027-04-01T10:00:00Z" };
  const { node, recordings } = await openRecordings([RECORDING, TRANSCRIPT, EDITION, approved, MINUTES]);
  await recordings.share(recordings.state.calls[0].offers[0]);
  assert.deepEqual(node.changes, [["/shares", { items: [RECORDING.id, approved.id] }]]);
});

test("a correction names the version that the editor opened, whatever has been listed since", async () => {
  const { node, list, card } = await openRecordings([MINUTES]), editor = await MinutesEditor.open(card(MINUTES));
  assert.equal(editor.changed, false);
  editor.update(addEntry, "actions");
  editor.update(setEntry, "actions", 0, "Pay");
  assert.equal(editor.changed, true);
  await list({ ...MINUTES, version: "2" });
  await editor.save();
  const [[route, { version, decisions, actions }]] = node.changes;
  assert.deepEqual([route, version, decisions, actions],
    ["/files/a-minutes/edit", "1", [{ text: "Build", time: 5 }], [{ text: "Pay", time: 0 }]]);
});

test("an excerpt that is closed while it loads stays closed, and one of a deleted transcript says so", async () => {
  const { list, card } = await openRecordings([MINUTES, TRANSCRIPT]), { excerpts } = card(MINUTES);
  const toggle = () => excerpts.toggle("entry", { start: 5, end: 5 });
  await Promise.all([toggle(), toggle()]);
  assert.equal(excerpts.state.open.size, 0);
  await list(MINUTES);
  await toggle();
  assert.equal(excerpts.state.open.get("entry").reason, strings.en.transcriptDeleted);
});

test("Enter splits a passage or inserts one beside it, and stops its playback", async () => {
  const { card } = await openRecordings([RECORDING, TRANSCRIPT]), clips = [];
  const editor = await TranscriptEditor.open(card(TRANSCRIPT), (clip, signal) =>
    new Promise(() => { clips.push({ ...clip, signal }); }));
  editor.feedback.confirm = () => {}; // its timer would delay the end of the test
  editor.player.toggle(PASSAGE_CONTROL, editor.state.passages[0]);
  await settled();
  assert.deepEqual(clips.map(({ start, end, signal }) => [start, end, signal.aborted]), [[0, 4.25, false]]);
  for (const [id, offset] of [[0, 3], [1, 0], [1, 5]]) assert.equal(editor.breakLine(id, offset), 0);
  assert.equal(editor.breakLine(editor.state.current, 0), undefined);
  assert.deepEqual(editor.state.passages.map(({ text }) => text), ["one", "two", "", "three", ""]);
  assert.deepEqual([clips[0].signal.aborted, editor.player.state.playing], [true, ""]);
});

test("a node that does not know revisions gets its own error", async () => {
  const { node, card } = await openRecordings([TRANSCRIPT]), editor = await TranscriptEditor.open(card(TRANSCRIPT));
  node.respond = () => Promise.reject(new ApiError("invalid"));
  await assert.rejects(editor.save(), { code: "revision_unsupported" });
});
