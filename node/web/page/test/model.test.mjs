// The page's model, with a seeded random user in a simulated browser and in virtual time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Reason } from "../client/messages.js";
import { RETURN_TIMEOUT } from "../state/model/connection.js";
import { initialState, step } from "../state/model/model.js";
import { simulate } from "./world.mjs";

test("500 random users violate no invariant", () => {
  for (let seed = 1; seed <= 500; seed++) assert.doesNotThrow(() => simulate(seed), `seed ${seed}`);
});

test("200 random users of a meeting room violate no invariant", () => {
  for (let seed = 1; seed <= 200; seed++) assert.doesNotThrow(() => simulate(seed, { hybrid: true }), `seed ${seed}`);
});

const ignoring = (...types) => ({ step: (state, event, now) => step(state, types.includes(event.type) ? { type: "tick" } : event, now) });
const changing = (change) => ({ step: (state, event, now) => step(state, { ...event, ...change(event) }, now) });
const defects = {
  "consent: a moderator's mute is ignored": ignoring("moderated"),
  "consent: sleep goes unnoticed": { step: (state, event, now) => step({ ...state, now }, event, now) },
  "blur: a failure falls back to the plain camera": changing((event) => event.type === "filterFailed" && { type: "filter", on: false }),
  "speaker: the choice is ignored": changing((event) => event.kind === "speaker" && { device: "" }),
  "fallback: a device's ended track is kept": changing((event) => event.type === "captureEnded" && event.input !== "screen" && { type: "tick" }),
  "companion: the microphone is only muted": {
    hybrid: true,
    ...changing((event) => event.type === "companion" && { type: "want", input: "microphone", on: false }),
  },
  "processing: the setting is ignored": { hybrid: true, ...ignoring("unprocessed") },
  "return: the token is never renewed": changing(() => ({ renewable: false })),
  "chat: a message counts as sent once it is written": { optimistic: true },
  "errors: the browser's exception is shown": changing(() => ({ problem: "NotReadableError" })),
};
for (const [name, defect] of Object.entries(defects)) {
  test(`the simulation finds ${name}`, () => assert.throws(() => {
    for (let seed = 1; seed <= 100; seed++) simulate(seed, defect);
  }, { message: new RegExp(`^${name.split(":")[0]}:`) }));
}

/** Returns the effects of a join and of later events. A number lets time pass. */
function effectsOf(...events) {
  let state = initialState({}, {});
  return [{ type: "join", urls: 2, nodes: 4, renewable: true }, ...events].flatMap((event) => {
    const next = event.type ? step(state, event, state.now) : step(state, { type: "tick" }, state.now + event);
    state = next.state;
    return next.effects.map(({ type, resume, why }) => (type === "connect" ? (resume ? "resume" : "join") : why ? `end(${why.kind})` : type));
  }).join(" ");
}
const failed = (kind) => ({ type: "failed", why: { kind }, random: 1 }), connected = { type: "connected" }, lost = { type: "lost" };
const dismissed = (reason) => ({ type: "dismissed", why: { kind: "left", text: String(reason) } });

test("the first join tries each URL, and three nodes for media", () => {
  assert.equal(effectsOf(failed("unreachable"), failed("unreachable")), "join join end(unreachable)");
  assert.equal(effectsOf(failed("media"), failed("media"), failed("media")), "join join join end(media)");
  assert.equal(effectsOf(failed("token")), "join end(token)");
});

test("the first join waits two minutes for a busy server", () => {
  const twice = [failed("busy"), failed("busy")];
  assert.equal(effectsOf(...twice), "join join");
  assert.equal(effectsOf(...twice, 5000, failed("busy"), 5000), "join join join join");
  assert.equal(effectsOf(...twice, 60_000, 60_000, failed("busy")), "join join join end(busy)");
});

test("a reconnect starts immediately, then backs off until the network returns", () => {
  const twice = [connected, lost, failed("offline"), 300, failed("offline"), 1199];
  assert.equal(effectsOf(...twice), "join resume resume");
  assert.equal(effectsOf(...twice, { type: "online" }), "join resume resume resume");
  assert.equal(effectsOf(connected, { ...lost, rejoin: true }, failed("busy"), 300), "join join join");
});

test("only a decision, a night's sleep or useless tokens end a call", () => {
  assert.equal(effectsOf(connected, dismissed(Reason.SERVER_SHUTDOWN)), "join join");
  assert.equal(effectsOf(connected, dismissed(Reason.PARTICIPANT_REMOVED), lost), "join end(left)");
  assert.equal(effectsOf(connected, RETURN_TIMEOUT), "join end(awayTooLong)");
  const refusal = [failed("token"), 5000, { type: "renewed" }];
  assert.equal(effectsOf(connected, lost, ...Array(5).fill(refusal).flat()), "join resume renew join renew join renew join end(token)");
});
