// Seeded browsers in which calls throw, reject or lie. The user must still join, and a button that says on must have
// a live device.
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { Controller } from "../media/controller.js";
import { identify, platform } from "../browser/platform.js";
import { Session } from "../client/session.js";
import { seeded } from "../../../../bench/e2e/lib/random.mjs";
import { AGENTS, fakeBrowser } from "./fakebrowser.mjs";

const SEEDS = 150, STEPS = 12, INPUTS = ["microphone", "camera", "screen"];

/** Makes one call in four go wrong, on every object that the page gets from the browser. */
function spoil(random) {
  const fail = () => { throw new DOMException("spoiled", random.pick(["NotSupportedError", "InvalidStateError"])); };
  const wrap = (target, name, { lie, async, then = (result) => result } = {}) => {
    const real = target[name] ?? (() => {});
    target[name] = function (...args) {
      if (random.below(4) > 0) return then(real.apply(this, args));
      if (lie && random.below(2) === 0) return lie();
      return async ? Promise.resolve().then(fail) : fail();
    };
  };
  const spoilTracks = async (opening) => {
    for (const track of (await opening).getTracks()) {
      wrap(track, "getSettings", { lie: () => ({}) });
    }
    return opening;
  };
  const devices = navigator.mediaDevices;
  for (const name of ["getUserMedia", "getDisplayMedia"]) wrap(devices, name, { async: true, then: spoilTracks });
  wrap(devices, "enumerateDevices", { lie: async () => [] });
  for (const side of [RTCRtpSender, RTCRtpReceiver]) wrap(side, "getCapabilities", { lie: () => null });
  for (const name of ["getItem", "setItem"]) wrap(sessionStorage, name);
  wrap(RTCPeerConnection.prototype, "addTransceiver", {
    then(transceiver) {
      wrap(transceiver, "setCodecPreferences");
      wrap(transceiver.sender, "getParameters", { lie: () => ({ encodings: [] }) });
      for (const name of ["setParameters", "replaceTrack"]) wrap(transceiver.sender, name, { async: true });
      return transceiver;
    },
  });
}

test("no failing browser call prevents a join, or leaves a dead device on", async (parent) => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = seeded(seed), agent = random.pick(["chrome", "android", "firefox", "safari"]);
    Object.assign(platform, identify({ userAgent: AGENTS[agent] }));
    const browser = fakeBrowser(parent);
    spoil(random);
    const controller = new Controller();
    const on = { event: (event) => controller.dispatch(event) };
    controller.join({ session: new Session({ bases: ["http://paris"], regions: [], token: "", on }),
      ended: assert.ifError });
    for (let step = 0; step < STEPS; step++) {
      for (let i = 0; i < 4; i++) await settle(parent.mock.timers.tick(400));
      assert.equal(controller.state.connection.phase, "connected", `seed ${seed}, step ${step}`);
      const sent = browser.publisher.getTransceivers().filter(({ direction }) => !direction)
        .map(({ sender }) => sender.track);
      for (const input of INPUTS.filter((name) => controller.state.inputs[name].wanted)) {
        const track = controller.track(input);
        assert(track?.readyState === "live" &&
          sent.includes(track), `seed ${seed}, step ${step}: the ${input} is dead`);
      }
      const input = random.pick(INPUTS);
      if (random.below(4) === 0) browser.plug(random.pick([["built-in"], ["headset", "built-in"]]));
      else controller.dispatch({ type: "want", input, on: !controller.state.inputs[input].wanted });
    }
    await settle(controller.dispatch({ type: "leave" }));
    parent.mock.reset();
  }
});
