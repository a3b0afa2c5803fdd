// A private message is sent once its reader's page has it, and deleted once that page has deleted it.
import assert from "node:assert/strict";
import { test } from "node:test";
import { notePacket, readNote } from "../client/chatnote.js";
import { t } from "../i18n.js";
import { mergeHistory, receiveMessage } from "../state/chat.js";
import { deleteMessage, mayDelete } from "../state/chatdeletion.js";
import { describeDelivery } from "../state/chattext.js";
import { DELIVERY_TIMEOUT, receiveNote, retract } from "../state/delivery.js";
import { pendingInChat } from "../state/unsent.js";
import { ChatRoom, deliveriesOf, guest, textsOf } from "./chatroom.mjs";
import { seeded } from "../../../../bench/e2e/lib/random.mjs";
import { TestCall, info } from "../../../../bench/e2e/test/pagecall.mjs";

const ADA = guest("ada"), BOB = guest("bob"), HOST = { attributes: { "maille.role": "host" } };
const NOTE = { received: [], retracted: [], erased: [] };

function meeting(bobs) {
  const room = new ChatRoom();
  return { room, ada: room.join(ADA, { name: "Ada" }), bob: room.join(BOB, { name: "Bob", ...bobs }) };
}

const statusOf = ({ state }) => describeDelivery(state.chat.messages[0]);

test("a message to a reader whose network is cut is not shown as sent, and arrives afterwards", () => {
  const { room, ada, bob } = meeting();
  room.passes = () => false;
  room.say(ada, BOB, "secret");
  room.run(20_000);
  assert.deepEqual([deliveriesOf(ada), statusOf(ada), pendingInChat(ada.state)],
    [["unconfirmed"], t("privateUnconfirmed", { names: "Bob" }), [t("pendingMessages", { n: 1 })]]);
  room.passes = () => true;
  room.run(11_000);
  assert.deepEqual([deliveriesOf(ada), textsOf(bob), pendingInChat(ada.state), ada.state.drafts],
    [["sent"], ["secret"], [], {}]);
});

test("the page gives up after a bounded number of copies, and says so", () => {
  const { room, ada } = meeting();
  room.passes = () => false;
  room.say(ada, BOB, "secret");
  room.run(DELIVERY_TIMEOUT + 500);
  assert.deepEqual([deliveriesOf(ada), ada.notices], [["failed"], [t("privateNotSent", { names: "Bob" })]]);
  room.run(60_000);
  assert(room.copies.length <= 62, `${room.copies.length} copies`);
  assert.equal(ada.state.wakeAt, Infinity);
});

test("a client that cannot confirm gets one copy, which is not called sent", () => {
  for (const client of [{ chatNotes: false }, { permission: { canPublishData: false } }]) {
    const { room, ada } = meeting(client);
    room.say(ada, BOB, "secret");
    room.run(60_000);
    assert.deepEqual([room.copies.length, deliveriesOf(ada), statusOf(ada), pendingInChat(ada.state)],
      [1, ["forwarded"], t("privateForwarded", { names: "Bob" }), []]);
    ada.update(retract, `${ADA}/secret`);
    assert.deepEqual(ada.notices, [t("privateNotDeleted", { names: "Bob" })]);
  }
});

test("a message follows a reader who joins again, and never someone with their name", () => {
  const { room, ada } = meeting();
  room.say(ada, BOB, "secret");
  room.leave(BOB);
  const impostor = room.join(guest("eve"), { name: "Bob" });
  room.run(30_000);
  const returned = room.join(guest("bob", "b"), { name: "Robert" });
  room.run(500);
  assert.deepEqual([textsOf(impostor), textsOf(returned), deliveriesOf(ada)], [[], ["secret"], ["sent"]]);
});

test("a message to the hosts waits for each of them, and not for one who has lost the role", () => {
  const { room, ada, bob } = meeting(HOST), [cam, dan] = ["cam", "dan"].map((name) => room.join(name, HOST));
  room.passes = (_, to) => to !== "cam" && to !== "dan";
  room.say(ada, "hosts", "help");
  room.run(5000);
  assert.equal(statusOf(ada), t("privateUnconfirmed", { names: "cam, dan" }));
  room.change("dan", { attributes: {} });
  room.passes = () => true;
  room.run(11_000);
  assert.deepEqual([[bob, cam, dan].map(textsOf), statusOf(ada)],
    [[["help"], ["help"], []], t("privateMissed", { names: "dan" })]);
  assert(cam.state.chat.messages[0].privacy.hosts);
});

test("only the reader confirms a message, and only its author retracts it", () => {
  const { room, ada, bob } = meeting();
  room.passes = (_from, _to, type) => type !== "note";
  room.say(ada, BOB, "secret");
  room.say(ada, "everyone", "public");
  room.run(500);
  ada.update(receiveNote, { identity: "eve" }, { ...NOTE, received: ["secret"] });
  bob.update(receiveNote, { identity: "eve" }, { ...NOTE, retracted: ["secret"] });
  bob.update(receiveNote, { identity: ADA }, { ...NOTE, retracted: ["public"] });
  assert.deepEqual([deliveriesOf(ada), textsOf(bob)], [["pending", "sent"], ["secret", "public"]]);
});

test("a note is bounded, and has a sender", () => {
  const read = (note, from = "ada") => readNote({ ...notePacket({ identity: "me" }, note), participantIdentity: from });
  assert.deepEqual(read({ received: ["1", 2, "x".repeat(41)], erased: "3" }), { ...NOTE, received: ["1"] });
  assert.deepEqual([read(null), read(NOTE, ""), read({ received: ["x".repeat(3000)] })], [null, null, null]);
});

test("a flood of messages gets few notes, and does not keep another sender from their confirmation", () => {
  const call = new TestCall();
  const hear = (from, id) => call.update(receiveMessage, { id, from, text: "x", readers: 1, confirm: true });
  for (let i = 0; i < 300; i++) hear("ada", String(i));
  hear("bob", "1");
  call.wait(1000);
  assert.deepEqual(call.take("note").map(({ to }) => to.identity), ["ada", "ada", "bob"]);
});

test("a private message is deleted in a page that was offline, and a late copy stays away", () => {
  const { room, ada, bob } = meeting();
  room.say(ada, BOB, "mistake");
  const [copy] = ada.effects.filter(({ type }) => type === "deliver");
  room.run(500);
  room.passes = () => false;
  ada.update(retract, `${ADA}/mistake`);
  room.run(20_000);
  const reloaded = room.join(ADA, { name: "Ada", drafts: ada.state.drafts });
  assert.deepEqual([textsOf(ada), textsOf(bob), pendingInChat(reloaded.state)],
    [[], ["mistake"], [t("pendingDeletion", { names: "Bob" })]]);
  room.passes = () => true;
  room.run(4000);
  reloaded.effects.push(copy);
  room.run(500);
  assert.deepEqual([textsOf(bob), pendingInChat(reloaded.state)], [[], []]);
});

test("the user may delete what they wrote in any tab, and a moderator what is for everyone", () => {
  const { room, ada, bob } = meeting();
  ada.update(mergeHistory, { messages: [{ id: "1", identity: guest("ada", "b"), text: "earlier", sent_ms: 1 }] });
  for (const [page, to] of [[ada, "everyone"], [ada, BOB], [bob, "everyone"], [bob, ADA]]) room.say(page, to, to);
  room.run(500);
  const rights = (moderates) => ada.state.chat.messages.map((message) => mayDelete(ada.state, message, moderates));
  assert.deepEqual([rights(false), rights(true)], [[true, true, true, false, false], [true, true, true, true, false]]);
});

test("a deletion takes the file along, tells no node of a private message, and fails in another room", async () => {
  const { room, ada } = meeting(), calls = [], file = { id: "f" };
  const erase = { message: async ({ id }, fileID) => calls.push([id, fileID]), file: async (id) => calls.push([id]) };
  for (const [to, text] of [["everyone", "1"], [BOB, "2"], ["everyone", "3"]]) room.say(ada, to, text);
  room.run(500);
  const [first, second, third] = ada.state.chat.messages;
  for (const message of [first, second]) await deleteMessage(ada, erase, { ...message, file }, "main");
  assert.deepEqual([calls, textsOf(ada)], [[["1", "f"], ["f"]], ["3"]]);
  ada.join(info(ADA, { sid: "PA_group" }), [], { name: "group" });
  await assert.rejects(deleteMessage(ada, erase, third, "main"), { kind: "deleteElsewhere" });
});

test("under loss, reloads and rejoins, sent means shown, nothing shows twice, and all arrives in the end", () => {
  for (let seed = 1; seed <= 15; seed++) {
    const random = seeded(seed), room = new ChatRoom(), people = ["ada", "bob", "cam"];
    const tabs = new Map(), shown = new Set();
    const written = new Map(), identityOf = (person) => guest(person, `t${tabs.get(person) ?? 0}`);
    const pageOf = (person) => room.pages.get(identityOf(person));
    const join = (person, drafts) => room.join(identityOf(person), { name: "Same Name", drafts, ...person !== "ada" && HOST });
    function check() {
      for (const person of people) {
        const texts = textsOf(pageOf(person));
        assert.equal(new Set(texts).size, texts.length, `seed ${seed}: a message is shown twice`);
        for (const text of person === "ada" ? [] : texts) {
          assert(written.get(text).includes(person), `seed ${seed}: ${text} has reached ${person}`);
          shown.add(`${person} ${text}`);
        }
      }
      for (const { text } of pageOf("ada").state.chat.messages.filter(({ delivery }) => delivery === "sent")) {
        assert(written.get(text).every((reader) => shown.has(`${reader} ${text}`)), `seed ${seed}: ${text} is not shown`);
      }
    }
    people.forEach((person) => join(person));
    for (let step = 0; step < 25; step++) {
      const reader = random.pick(["bob", "cam"]), loss = random.pick([0, 30, 70, 100]), text = `m${step}`;
      const action = random.weighted({ say: 4, hosts: 2, reload: 1, rejoin: 1, reloadSender: 1 });
      room.passes = () => random.below(100) >= loss;
      if (action === "say" || action === "hosts") {
        written.set(text, action === "say" ? [reader] : ["bob", "cam"]);
        room.say(pageOf("ada"), action === "say" ? identityOf(reader) : "hosts", text);
      } else if (action === "reloadSender") {
        join("ada", pageOf("ada").state.drafts);
      } else {
        room.leave(identityOf(reader));
        if (action === "rejoin") tabs.set(reader, step + 1);
        join(reader);
      }
      room.run(random.pick([100, 1000, 4000]), check);
    }
    room.passes = () => true;
    room.run(12_000, check);
    const missing = [...written].filter(([text, readers]) => !readers.every((reader) => shown.has(`${reader} ${text}`)));
    assert.deepEqual([missing, pendingInChat(pageOf("ada").state)], [[], []], `seed ${seed}`);
  }
});
