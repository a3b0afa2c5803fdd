// A join that takes long: what the lobby says, and what the page sends in the end.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { watchPresence } from "../browser/presence.js";
import { Session } from "../client/session.js";
import { Controller } from "../media/controller.js";
import { delayOf } from "../state/lobby.js";
import { strings } from "../../../../bench/e2e/lib/texts.mjs";
import { fakeBrowser } from "./fakebrowser.mjs";

/** Opens the preview. The node answers a join only when the test calls answer. */
async function preview(t) {
  const browser = fakeBrowser(t), window = new EventTarget(), sockets = [], held = [];
  Object.defineProperty(globalThis, "addEventListener", { value: window.addEventListener.bind(window) });
  const { say } = WebSocket.prototype;
  Object.assign(WebSocket.prototype, {
    say(response) {
      if (!response.join) return say.call(this, response);
      sockets.push(this);
      held.push(() => say.call(this, response));
    },
    close() { this.closed = true; },
  });
  watchPresence();
  const controller = new Controller(), session = new Session({ bases: ["http://paris"], regions: [], token: "" });
  controller.dispatch({ type: "preview", shown: true });
  for (const input of ["microphone", "camera"]) controller.dispatch({ type: "granted", input });
  await settle();
  return {
    controller, sockets,
    join: () => settle(controller.join({ session, ended() {} })),
    answer: () => settle(held.shift()()),
    move: () => window.dispatchEvent(new Event("pointermove")),
    async pass(seconds) { for (let i = 0; i < seconds; i++) await settle(t.mock.timers.tick(1000)); },
    sent: () => browser.socket.sent("addTrack").filter(({ muted }) => !muted).map(({ name }) => name),
  };
}

for (const [name, beforeToken, afterToken] of [["the token", 70, 0], ["the socket", 25, 8]]) {
  test(`a user who has left while ${name} took long enters with the devices off, and is told`, async (t) => {
    const { controller, join, answer, pass, sent } = await preview(t);
    await pass(beforeToken);
    await join();
    await pass(afterToken);
    await answer();
    assert.deepEqual([controller.state.connection.phase, sent()], ["connected", []]);
    assert.equal(controller.state.inputs.camera.problem, "mutedAfterWait");
  });
}

test("a user who is still there enters with the devices on, and they stay on", async (t) => {
  const { controller, join, answer, move, pass, sent } = await preview(t);
  await pass(600);
  move();
  await pass(20);
  await join();
  await answer();
  await pass(120);
  assert.deepEqual([sent(), controller.state.inputs.microphone.wanted], [["microphone", "camera"], true]);
});

test("a cancelled join closes the socket that hangs", async (t) => {
  const { controller, join, sockets } = await preview(t);
  await join();
  await settle(controller.dispatch({ type: "leave" }));
  assert.deepEqual(sockets.map(({ closed }) => closed), [true]);
});

test("the lobby tells a server that hangs from a busy one", () => {
  const delay = (joining, overdue, connection = { phase: "idle" }) => delayOf({ joining, overdue, devices: { connection } });
  assert.deepEqual([delay(true, false), delay(false, true)], ["", ""]);
  assert.equal(delay(true, true), "joinUnanswered");
  assert.equal(delay(true, true, { phase: "joining", failures: 1 }), "waitingForServer");
});

test("no advice names a region, because the page has tried them all and there may be only one", () => {
  for (const key of ["unreachable", "offline", "busy", "silent", "blocked", "node", "media"]) {
    assert.doesNotMatch(strings.en[key], /region/i);
  }
});
