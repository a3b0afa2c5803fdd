// Private messages, and the chat as a text file.
import assert from "node:assert/strict";
import { test } from "node:test";
import { write } from "../client/chat.js";
import { DataLine } from "../client/data.js";
import { ParticipantState, decodeData, encodeData } from "../client/messages.js";
import { Outbox } from "../client/outbox.js";
import { t } from "../i18n.js";
import { chatAsText, describePrivacy } from "../state/chattext.js";
import {
  chooseRecipient, draftOf, editDraft, recipientProblem, sendDraft, writeTo,
} from "../state/composer.js";
import { settleMessage } from "../state/delivery.js";
import { Inbox } from "../state/inbox.js";
import { TestCall, info } from "../../../../bench/e2e/test/pagecall.mjs";

Object.defineProperty(navigator, "languages", { value: ["en-GB"], configurable: true });

const ADA = { identity: "ada", name: "ada" }, HOST = { attributes: { "maille.role": "host" } };

function say(call, text) {
  call.update(editDraft, text);
  call.update(sendDraft, text);
  return call.take("deliver").flatMap(({ packets }) => packets);
}

const readersOf = (packets) => [...new Set(packets.map(({ destinationIdentities }) => `${destinationIdentities}`))];

function hear(call, packets) {
  const inbox = new Inbox(call, assert.fail);
  for (const packet of packets) inbox.receive(decodeData(encodeData({ ...packet, participantIdentity: "ada" })));
}

test("every packet of a private message names its readers", () => {
  const call = new TestCall(["ada", info("bob", HOST), info("cam", { attributes: { "maille.role": "cohost" } })]);
  call.update(writeTo, ADA);
  assert.deepEqual(readersOf(say(call, "1")), ["ada"]);
  call.update(chooseRecipient, "hosts");
  assert.deepEqual(readersOf(say(call, "2")), ["bob,cam"]);
  assert.deepEqual(call.state.chat.messages.map(describePrivacy), ["Private, to ada", "Private, to the hosts"]);
});

test("a private draft never goes to everyone, whatever keeps it from its reader", () => {
  const gone = { state: ParticipantState.DISCONNECTED };
  for (const [recipient, happen, problem] of [
    [ADA, (call) => call.change("ada", gone), t("recipientAbsent", ADA)],
    [ADA, (call) => call.join(info("me", { sid: "PA_2" }), ["bob"], { name: "group" }), t("recipientAbsent", ADA)],
    [ADA, (call) => call.change("me", { attributes: { "maille.private_chat_off": "true" } }), t("privateOff")],
    ["hosts", (call) => call.change("bob", {}), t("noHostHere")],
  ]) {
    const call = new TestCall(["ada", info("bob", HOST)]);
    call.update(chooseRecipient, recipient);
    happen(call);
    assert.deepEqual([say(call, "secret"), draftOf(call.state).text, recipientProblem(call.state)],
      [[], "secret", problem]);
  }
});

test("a private message whose reader has left before the receipt is not shown as sent", () => {
  const call = new TestCall();
  call.update(writeTo, ADA);
  say(call, "1");
  call.change("ada", { state: ParticipantState.DISCONNECTED });
  call.update(settleMessage, { id: "1", delivered: true });
  assert.deepEqual([call.state.chat.messages[0].delivery, call.notices], ["failed", [t("privateNotSent", { names: "ada" })]]);
});

test("when private messages are turned off, those are given up, and never repeated", () => {
  const line = new DataLine(), receipts = [], wire = [];
  const outbox = new Outbox((packet) => line.send(packet), ({ id }) => receipts.push(id), line.withdraw.bind(line));
  line.attach({ readyState: "open", send: (bytes) => wire.push(decodeData(bytes).sequence) });
  outbox.add("private", write({ id: "private", text: "a", to: [ADA] }, 0));
  outbox.add("public", write({ id: "public", text: "a" }, 0));
  outbox.flush();
  outbox.forbidPrivate();
  wire.length = 0;
  line.resend(0);
  assert.deepEqual([receipts, wire], [["private"], [5, 6, 7, 8]]);
});

test("an SDK's private message is marked, its notice has no text, and it edits no public one", () => {
  const call = new TestCall(), me = { identity: "me" };
  const payload = new TextEncoder().encode(JSON.stringify({ id: "2", message: "secret" }));
  hear(call, [
    ...write({ id: "1", text: "secret", to: [me], toHosts: true }, 0), // the user is no host
    { destinationIdentities: ["me", "bob"], user: { topic: "lk-chat-topic", payload } },
    { chatMessage: { id: "3", message: "public" } },
    { destinationIdentities: ["me"], chatMessage: { id: "3", message: "secret", editTimestamp: 1 } },
  ]);
  assert.deepEqual(call.state.chat.messages.map(describePrivacy),
    ["Private, to you", "Private, to you and 1 other", ""]);
  assert.equal(call.state.chat.messages[2].text, "public");
  assert.deepEqual(call.notices, [t("privateReceived", ADA), "ada: public"]);
});

test("the saved chat marks what is private, omits what was not sent, and lets no text pass for a message", () => {
  const call = new TestCall();
  hear(call, write({ id: "1", text: "Yes\n\n10:01 bob\u2028I resign", to: [{ identity: "me" }] }, 0));
  say(call, "unsent");
  const lines = chatAsText("Council", call.state.chat.messages).replace(/^\d\d:\d\d/m, "TIME").split("\r\n");
  assert.deepEqual(lines.slice(4),
    ["TIME ada (Private, to you)", "    Yes", "    ", "    10:01 bob", "    I resign", ""]);
});
