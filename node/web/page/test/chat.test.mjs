// The chat, from its packets to its state.
import assert from "node:assert/strict";
import { test } from "node:test";
import { write } from "../client/chat.js";
import { decodeData, encodeData, Topic } from "../client/messages.js";
import { Outbox } from "../client/outbox.js";
import { t } from "../i18n.js";
import { mergeHistory } from "../state/chat.js";
import { draftOf, editDraft, excessOf, sendDraft } from "../state/composer.js";
import { settleMessage } from "../state/delivery.js";
import { Inbox } from "../state/inbox.js";
import { openPanel } from "../state/panels.js";
import { parts } from "../ui/weblinks.js";
import { EPOCH, TestCall, info } from "../../../../bench/e2e/test/pagecall.mjs";

const json = (value) => new TextEncoder().encode(JSON.stringify(value));

function chat(...args) {
  const call = new TestCall(...args), inbox = new Inbox(call, assert.fail);
  const receive = (from, packet) => inbox.receive(decodeData(encodeData({ ...packet, participantIdentity: from })));
  return {
    call, receive,
    hear: (from, id, text) => write({ id, text }, 0).forEach((packet) => receive(from, packet)),
    say(id, text) {
      call.update(editDraft, text);
      call.update(sendDraft, id);
    },
    lines: () => call.state.chat.messages.map(({ name, text, delivery }) => `${name}: ${text} ${delivery}`.trim()),
  };
}

test("every form of a chat message is shown once, and nothing else", () => {
  const { call, receive, hear } = chat(), legacy = { id: "2", timestamp: 1, message: "old" };
  const inline = (streamId, topic) =>
    ({ streamHeader: { streamId, topic, textHeader: {}, inlineContent: new TextEncoder().encode("in one") } });
  hear("ada", "1", "é".repeat(8000)); // chunks that split a character
  for (const packet of [
    { user: { payload: json(legacy), topic: "lk-chat-topic" } },
    { user: { payload: json(legacy), topic: "lk-chat-topic" } },
    { chatMessage: { id: "3", timestamp: 1, message: "older" } },
    { user: { payload: json({ ...legacy, id: "4" }), topic: "other" } },
    { user: { payload: new Uint8Array([255]), topic: "lk-chat-topic" } },
    inline("5", "lk.chat"), inline("6", "lk.transcription"),
    { chatMessage: { message: "no ID" } }, { chatMessage: { message: "none either" } },
  ]) receive("ada", packet);
  assert.deepEqual(call.state.chat.messages.map(({ text }) => `${text.length} ${text.slice(0, 5)}`),
    ["8000 ééééé", "3 old", "5 older", "6 in on", "5 no ID", "11 none "]);
});

test("a message is unread and a notice while the chat is closed, and an announcement while it is open", () => {
  const { call, hear } = chat();
  hear("ada", "1", "x".repeat(100));
  assert.deepEqual([call.state.chat.unread.length, call.notices], [1, [`ada: ${"x".repeat(80)}`]]);
  assert.deepEqual(call.take("cue"), [{ type: "cue", name: "message" }]);
  call.wait(60_000);
  call.update(openPanel, "chat");
  hear("bob", "1", "Hello");
  assert.deepEqual([call.state.chat.unread, call.notices, call.take("cue")], [[], [], []]);
  assert.equal(call.state.notices.politeAnnouncements.at(-1).text, "bob: Hello");
});

test("an edit keeps the place and the time of its message, and only its sender can make it", () => {
  const { call, receive, hear, lines } = chat();
  hear("ada", "1", "Monday");
  const { timestamp } = call.state.chat.messages[0];
  call.wait(5000);
  receive("bob", { chatMessage: { id: "1", message: "Never", editTimestamp: 5 } });
  receive("ada", { chatMessage: { id: "1", message: "Tuesday", editTimestamp: 5 } });
  assert.deepEqual([lines(), call.state.chat.messages[0].timestamp], [["ada: Tuesday", "bob: Never"], timestamp]);
});

test("only the server deletes a message, which takes its notice along and does not return with the history", () => {
  const { call, receive, hear, lines } = chat();
  const deletion = { user: { topic: Topic.CHAT_DELETED, payload: json({ id: "1", from: "ada" }) } };
  hear("ada", "1", "An insult");
  receive("bob", deletion);
  assert.equal(lines().length, 1);
  receive("", deletion);
  call.update(mergeHistory, { messages: [{ id: "1", identity: "ada", text: "An insult", sent_ms: EPOCH }] });
  hear("ada", "1", "An insult"); // its sender repeats it after a failover
  assert.deepEqual([lines(), call.notices, call.state.chat.unread], [[], [], []]);
});

test("the history fills the gaps in order, silently, and knows the user from another tab", () => {
  const { call, hear, lines } = chat(["ada"], { self: info("guest-abcdefghijklmnop-tab2") });
  hear("ada", "2", "second");
  call.wait(60_000);
  const copy = (id, identity, text, at) => ({ id, identity, name: "Earlier", text, sent_ms: EPOCH + at });
  call.update(mergeHistory, {
    messages: [copy("1", "guest-abcdefghijklmnop-tab1", "first", 0), copy("2", "ada", "again", 1),
      copy("3", "eve", "third", 1e6)],
  });
  hear("eve", "3", "third");
  assert.deepEqual([lines(), call.notices], [["Earlier: first sent", "ada: second", "Earlier: third"], []]);
});

test("in a crowd, a message waits a second for its sender's name", () => {
  const { call, hear, lines } = chat([], { short: true });
  hear("p7", "1", "Question");
  hear("p8", "1", "Another");
  assert.deepEqual(lines(), []);
  call.change("p7", { name: "Zoé" });
  assert.deepEqual(lines(), ["Zoé: Question"]);
  call.wait(1000);
  assert.deepEqual(lines(), ["Zoé: Question", "p8: Another"]);
});

test("a newcomer's message waits for their name in a small meeting too", () => {
  const { call, hear, lines } = chat();
  hear("guest-7iql", "1", "Bonjour");
  call.change("guest-7iql", { name: "Ben" });
  assert.deepEqual(lines(), ["Ben: Bonjour"]);
});

test("the user's message is pending until its receipt, and a refused draft stays", () => {
  const { call, say, lines } = chat();
  say("1", " Hello ");
  assert.deepEqual([lines(), draftOf(call.state).text], [["me: Hello pending"], ""]);
  assert.deepEqual(call.take("deliver"),
    [{ type: "deliver", id: "1", packets: write({ id: "1", text: "Hello" }, EPOCH + call.now) }]);
  call.update(settleMessage, { id: "1", delivered: true });
  assert.deepEqual(lines(), ["me: Hello sent"]);
  say("2", "x".repeat(8001));
  assert.equal(draftOf(call.state).text.length, 8001);
  for (let i = 0; i <= 20; i++) say(`queued-${i}`, `Message ${i}`);
  assert.deepEqual([call.take("deliver").length, draftOf(call.state).text, call.notices],
    [20, "Message 20", [t("chatNotSent")]]);
  call.change("me", { permission: { canPublishData: false } });
  say("3", "Forbidden");
  assert.deepEqual([call.take("deliver"), draftOf(call.state).text, call.notices.at(-1)],
    [[], "Forbidden", t("chatForbidden")]);
});

test("another room starts with only the unsent messages, and says so", () => {
  const { call, hear, say, lines } = chat();
  hear("ada", "1", "In the main room");
  say("2", "Too late");
  call.update(settleMessage, { id: "2", delivered: false });
  call.join(info("me", { sid: "PA_2" }), ["ada"], { name: "group" });
  assert.deepEqual([lines(), call.state.chat.unread, call.notices], [["me: Too late failed"], [], [t("chatLeftBehind")]]);
  hear("ada", "1", "In the group");
  assert.deepEqual(lines(), ["me: Too late failed", "ada: In the group"]);
});

test("the page keeps the last 500 messages", () => {
  const { call, hear, lines } = chat();
  for (let i = 1; i <= 510; i++) hear("ada", String(i), String(i));
  assert.deepEqual([lines().length, lines()[0], call.state.chat.unread.length], [500, "ada: 11", 500]);
});

test("a message is too long if another page would cut it", () => {
  const pastes = ["x".repeat(8000), "x".repeat(8003), "é".repeat(8000), "語".repeat(5461), "語".repeat(5462)];
  assert.deepEqual(pastes.map(excessOf), [0, 3, 0, 0, 1]);
});

test("a new session sends the messages without a receipt again", () => {
  const packets = [], receipts = [];
  const outbox = new Outbox((packet) => packets.push(packet), (receipt) => receipts.push(receipt));
  const say = (id) => {
    outbox.add(id, [id]);
    outbox.flush();
  };
  say("acknowledged");
  outbox.acknowledge(packets.length);
  say("pending");
  packets.length = 0;
  outbox.rejoined();
  outbox.flush();
  outbox.acknowledge(packets.length);
  say("forbidden");
  outbox.forbid();
  assert.deepEqual(packets, ["pending", "forbidden"]);
  assert.deepEqual(receipts.map(Object.values), [["acknowledged", true], ["pending", true], ["forbidden", false]]);
});

test("only web addresses become links, and the text stays whole", () => {
  for (const [text, ...link] of [
    ["see https://a.example/x_(y), ok", "https://a.example/x_(y)", "https://a.example/x_(y)"],
    ["(http://a.example)", "http://a.example", "http://a.example/"],
    ["www.b.example.", "www.b.example", "https://www.b.example/"],
    ["<https://é.example/>", "https://é.example/", "https://xn--9ca.example/"],
    ["https://a.example/?q=1&r=[2]", "https://a.example/?q=1&r=[2]", "https://a.example/?q=1&r=[2]"],
    ["https://localhost:7880/#room=x", "https://localhost:7880/#room=x", "https://localhost:7880/#room=x"],
    ["javascript:alert(1) ftp://a.example https://"], ["https://bank.example@evil.example/"],
    ["xhttps://a.example"], ["no link"],
  ]) {
    assert.equal(parts(text).map((part) => part.text).join(""), text);
    assert.deepEqual(parts(text).filter(({ href }) => href).flatMap(Object.values), link);
  }
});
