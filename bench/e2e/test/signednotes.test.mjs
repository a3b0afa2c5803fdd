// The confirmation and the deletion of a private message in an end-to-end encrypted meeting.
import assert from "node:assert/strict";
import { test } from "node:test";
import { contextOf, sign } from "../../../node/web/page/client/encryption/wire.js";
import { receiveMessage } from "../../../node/web/page/state/chat.js";
import { chooseRecipient, editDraft, sendDraft } from "../../../node/web/page/state/composer.js";
import { retract } from "../../../node/web/page/state/delivery.js";
import { Stage } from "./keystage.mjs";

const messagesOf = ({ call }, field) => call.state.chat.messages.map((message) => message[field]);

/** Ada writes to Bob, whose copy the node drops. */
async function meeting() {
  const stage = new Stage(1), [eve, ada, bob] = await stage.gather("eve", "ada", "bob");
  stage.forwardsChat = false;
  ada.call.update(chooseRecipient, bob.self);
  ada.call.update(editDraft, "secret");
  ada.call.update(sendDraft, "1");
  await stage.run(5000);
  return { stage, eve, ada, bob };
}

test("a private message is repeated until its reader has signed for it, and is deleted likewise", async () => {
  const { stage, ada, bob } = await meeting();
  assert.deepEqual(messagesOf(ada, "delivery"), ["unconfirmed"]);
  stage.forwardsChat = true;
  await stage.run(11_000);
  assert.deepEqual([messagesOf(ada, "delivery"), messagesOf(bob, "text")], [["sent"], ["secret"]]);
  ada.call.update(retract, "ada/1");
  await stage.run(1000);
  assert.deepEqual([messagesOf(bob, "text"), ada.call.state.chat.retractions], [[], []]);
});

test("no other key confirms it, nor the reader's note to another author", async () => {
  const { stage, eve, ada, bob } = await meeting();
  async function claim(from, keys, addressee) {
    const note = { received: ["1"], addressee: addressee.keys.signer };
    stage.deliver(ada, { from, payload: await sign({ keys, context: contextOf("meeting", "main") }, { note }) }, 0);
    await stage.run(500);
    return messagesOf(ada, "delivery")[0];
  }
  for (const forgery of [["bob", stage.primitives(), ada], ["bob", eve.keys, ada], ["eve", eve.keys, ada], ["bob", bob.keys, eve]]) {
    assert.equal(await claim(...forgery), "unconfirmed");
  }
  assert.equal(await claim("bob", bob.keys, ada), "sent");
});

test("a reader does not confirm a message that another key's has kept off the screen", async () => {
  const { stage, ada, bob } = await meeting();
  bob.call.update(receiveMessage, { id: "1", from: "ada", text: "decoy", readers: 1, author: { ...ada.self, key: "00" } });
  stage.forwardsChat = true;
  await stage.run(11_000);
  assert.deepEqual([messagesOf(ada, "delivery"), messagesOf(bob, "text")], [["unconfirmed"], ["decoy"]]);
});

test("it is not repeated to a reader who has come back with another key", async () => {
  const { stage, ada } = await meeting(), reloaded = stage.person("bob");
  stage.forwardsChat = true;
  await stage.run(40_000);
  assert.deepEqual([messagesOf(ada, "delivery"), messagesOf(reloaded, "text")], [["failed"], []]);
});
