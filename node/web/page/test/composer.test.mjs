// The composer's draft and the unsent messages: whom they are for, and what they survive.
import assert from "node:assert/strict";
import { File } from "node:buffer";
import { test } from "node:test";
import { t } from "../i18n.js";
import { markSplit, mergeHistory } from "../state/chat.js";
import { chatAsText, describeDelivery } from "../state/chattext.js";
import {
  attachFiles, chatForm, chooseRecipient, describeDraft, detachFile, draftOf, editDraft, namesakesOfRecipient,
  recipientProblem, reviseMessage, sendDraft, writeTo,
} from "../state/composer.js";
import { acceptAudience, audienceChanged, discardDraft } from "../state/drafts.js";
import { entryTagOf } from "../state/namesakes.js";
import { enableFiles } from "../state/transfers.js";
import { keepDrafts, pendingInChat } from "../state/unsent.js";
import { NO_KEY } from "../client/encryption/status.js";
import { ChatRoom, deliveriesOf, guest, textsOf } from "./chatroom.mjs";
import { EPOCH, TestCall, info } from "../../../../bench/e2e/test/pagecall.mjs";

const ADA = { identity: "ada", name: "ada" }, FILE = new File(["x"], "a.pdf");

const storage = {};
Object.defineProperty(globalThis, "sessionStorage", {
  value: {
    getItem: (key) => storage[key] ?? null, setItem: (key, value) => { storage[key] = value; },
    removeItem: (key) => delete storage[key],
  },
});

const move = (call, name) => call.join(info("me", { sid: `PA_${name}` }), ["ada", "bob"], { name });
const asks = ({ state }) => audienceChanged(state, chatForm(state));

/** Returns how many messages or uploads start. */
function send(call) {
  const before = call.state.chat.messages.length;
  call.update(sendDraft, `id${before}`);
  return call.state.chat.messages.length - before;
}

/** Starts a call in the same tab. */
function open(meeting, options) {
  const call = new TestCall(["ada"], { meeting, enter: false, ...options });
  keepDrafts(call);
  call.update(enableFiles, 1000);
  call.enter();
  return call;
}

test("a draft or a file from another room is not sent until the user agrees", () => {
  for (const write of [(call) => call.update(editDraft, "for my group"), (call) => call.update(attachFiles, [FILE])]) {
    const call = new TestCall();
    call.update(enableFiles, 1000);
    write(call);
    move(call, "plenary");
    call.update(editDraft, `${draftOf(call.state).text}!`);
    call.update(chooseRecipient, "everyone");
    assert.deepEqual([send(call), asks(call), call.notices.at(-1)], [0, true, t("draftAudience")]);
    call.update(acceptAudience, chatForm(call.state));
    assert.deepEqual([send(call), draftOf(call.state), call.state.chat.attachment], [1, { text: "", file: "" }, null]);
  }
});

test("what was written for those in the main room does not go to everyone who returns from the groups", () => {
  const call = new TestCall();
  call.update(enableFiles, 1000);
  call.update(markSplit, "main");
  call.update(attachFiles, [FILE]);
  send(call);
  call.update(editDraft, "between us");
  call.update(markSplit, "");
  assert.deepEqual([asks(call), send(call), deliveriesOf(call)], [true, 0, ["failed"]]);
  assert([...call.state.chat.transfers.values()].every(({ status }) => status === "done"));
  call.update(chooseRecipient, ADA);
  call.update(markSplit, "main");
  assert(!asks(call));
});

test("a reply does not take the draft to another reader unasked, and a discarded draft takes its file along", () => {
  const call = new TestCall();
  call.update(enableFiles, 1000);
  call.update(attachFiles, [FILE]);
  assert.equal(call.state.panel, "chat");
  call.update(chooseRecipient, ADA);
  assert(!asks(call));
  call.update(writeTo, { identity: "bob", name: "bob" });
  assert.deepEqual([asks(call), send(call)], [true, 0]);
  call.update(discardDraft, chatForm(call.state));
  assert.equal(call.state.chat.attachment, null);
});

test("a draft survives a reload with its audience, for its author alone, and asks for its file again", () => {
  const self = info(guest("me")), call = open("reloaded", { self, name: "group" });
  call.update(editDraft, "half a sentence");
  call.update(attachFiles, [FILE]);
  assert.deepEqual(pendingInChat(call.state), [t("pendingDraft")]);
  assert.equal(draftOf(open("reloaded", { self: info(guest("other")) }).state).text, "");
  assert(asks(open("reloaded", { self })));
  const again = open("reloaded", { self: info(guest("me", "b")), name: "group" });
  assert.deepEqual([send(again), again.notices.at(-1)], [0, t("attachAgain", FILE)]);
  again.update(detachFile);
  assert.deepEqual([send(again), textsOf(again)], [1, ["half a sentence"]]);
});

test("an encrypted meeting keeps its draft and its unsent messages in memory", () => {
  const call = open("encrypted", { keys: NO_KEY });
  call.update(editDraft, "first marker");
  send(call);
  call.update(editDraft, "second marker");
  assert.doesNotMatch(JSON.stringify(storage), /marker/);
  const again = open("encrypted", { keys: NO_KEY });
  assert.deepEqual([textsOf(again), deliveriesOf(again), draftOf(again.state).text],
    [["first marker"], ["failed"], "second marker"]);
});

test("a message without a receipt is offered again after a reload, unless the history has it", () => {
  const call = open("pending");
  for (const text of ["arrived", "lost"]) {
    call.update(editDraft, text);
    send(call);
  }
  const again = open("pending");
  assert.deepEqual([again.take("deliver"), again.notices.at(-1)], [[], t("chatLeftBehind")]);
  again.update(mergeHistory, { messages: [{ id: "id0", identity: "me", text: "arrived", sent_ms: EPOCH }] });
  assert.deepEqual(deliveriesOf(again), ["sent", "failed"]);
});

test("an upload that a move interrupts stays, and returns to the composer for its own audience", () => {
  const call = new TestCall();
  call.update(enableFiles, 1000);
  call.update(chooseRecipient, ADA);
  call.update(editDraft, "The budget");
  call.update(attachFiles, [FILE]);
  send(call);
  call.update(chooseRecipient, "everyone");
  move(call, "plenary");
  const [message] = call.state.chat.messages;
  assert.equal(describeDelivery(message), t("uploadInterrupted", FILE));
  call.update(editDraft, "something else");
  call.update(reviseMessage, message.key);
  assert.deepEqual([draftOf(call.state).text, textsOf(call)], ["something else", ["The budget"]]);
  call.update(editDraft, "");
  call.update(reviseMessage, message.key);
  assert.deepEqual([textsOf(call), draftOf(call.state).text, call.state.chat.attachment, describeDraft(call.state), asks(call)],
    [[], "The budget", FILE, t("messageTo", ADA), true]);
});

test("an unconfirmed message does not follow its sender and its reader to another room", () => {
  const room = new ChatRoom(), me = room.join("me");
  room.join("ada");
  room.passes = () => false;
  room.say(me, "ada", "secret");
  room.run(1000);
  me.join(info("me", { sid: "PA_group" }), [info("ada", { sid: "PA_ada", chatNotes: true })], { name: "group" });
  room.run(30_000);
  assert.deepEqual([room.copies.length, deliveriesOf(me)], [1, ["failed"]]);
});

test("the composer follows a recipient who joins again, and asks about someone with their name", () => {
  const room = new ChatRoom(), me = room.join("me"), marie = { name: "Marie" };
  room.join(guest("marie"), marie);
  me.update(chooseRecipient, { identity: guest("marie"), ...marie });
  me.update(editDraft, "secret");
  room.leave(guest("marie"));
  room.join(guest("other"), marie);
  assert.deepEqual([send(me), namesakesOfRecipient(me.state).map(({ identity }) => identity)], [0, [guest("other")]]);
  assert.match(recipientProblem(me.state), /^Marie #\d+ is not in this room now\. Someone with the same name/);
  room.join(guest("marie", "b"), marie);
  assert.deepEqual([recipientProblem(me.state), asks(me), send(me)], ["", false, 1]);
  room.run(100);
  assert.deepEqual(room.copies, [[guest("marie", "b")]]);
});

test("namesakes have the same tags on every page and in their earlier messages, and keep them", () => {
  const room = new ChatRoom(), me = room.join("me"), identities = [guest("one"), guest("two")];
  room.say(room.join(identities[0], { name: "Marie" }), "everyone", "Hello");
  room.run(100);
  assert.equal(entryTagOf(me.state, identities[0]), "");
  room.join(identities[1], { name: "marie " });
  const tagsOf = ({ state }) => identities.map((identity) => entryTagOf(state, identity)), tags = tagsOf(me);
  assert(tags[0] && tags[1] && tags[0] !== tags[1]);
  assert.deepEqual([tagsOf(room.join("late")), entryTagOf(me.state, "late")], [tags, ""]);
  assert(chatAsText("", me.state.chat.messages).includes(`Marie ${tags[0]}`));
  room.leave(identities[0]);
  assert.deepEqual(tagsOf(me), tags);
  room.join(guest("two", "b"), { name: "Marie" });
  assert.equal(entryTagOf(me.state, guest("two", "b")), `${tags[1]} (device 2)`);
});

test("a hundred namesakes have a hundred tags", () => {
  const call = new TestCall(Array.from({ length: 100 }, (_, i) => info(`p${i}`, { name: "Guest" })));
  assert.equal(new Set(call.state.namesakes.tags.values()).size, 100);
});
