// A simulated user, browser and node around the page's model and its chat outbox. Slow operations end in a random order.
import assert from "node:assert/strict";
import { Reader, write } from "../client/chat.js";
import { decodeData, encodeData } from "../client/messages.js";
import { INPUTS, speaker } from "../state/model/inputs.js";
import * as model from "../state/model/model.js";
import { Outbox } from "../client/outbox.js";
import { strings } from "../../../../bench/e2e/lib/texts.mjs";
import { seeded } from "../../../../bench/e2e/lib/random.mjs";

const KINDS = ["microphone", "camera", "speaker"];
const ACTIONS = { finish: 16, wait: 5, press: 8, choose: 3, replug: 3, network: 3, say: 3, crash: 2, sleep: 1, moderate: 1, forbid: 1, background: 1, glitch: 1, jam: 1, filter: 2, breakFilter: 1 };
/** These have their own runs, because a companion would leave the microphone untested for half of the time. */
const HYBRID_ACTIONS = { ...ACTIONS, changeSeat: 3, switchProcessing: 2 };
const STEPS = 120, SETTLE_S = 12;

class World {
  now = 0;
  state = model.initialState({ microphone: true, camera: true }, { microphone: "", camera: "", speaker: "" });
  /** When the user turned each input on. Whatever must turn it off deletes the entry. */
  consent = { microphone: 0, camera: 0 };
  chosen = {};
  filters = {};
  present = ["laptop", "dock"];
  tracks = new Map();
  /** The devices that the user has selected or been told of. */
  announced = { microphone: "laptop", camera: "laptop" };
  operations = [];
  companion = false;
  unprocessed = false;
  online = true;
  lostAt = 0;
  sequence = 0;
  inFlight = [];
  reader = new Reader();
  said = [];
  arrived = [];

  constructor(seed, { step = model.step, optimistic }) {
    Object.assign(this, { random: seeded(seed), step, optimistic });
    this.outbox = new Outbox((packet) => this.inFlight.push(packet) && ++this.sequence, ({ id, delivered }) => {
      assert(!delivered || this.arrived.includes(id), `chat: "${id}" is shown as sent, but has not arrived`);
    });
    this.listDevices();
    this.dispatch({ type: "join", urls: 1, nodes: 1, renewable: true });
    this.operations.shift()();
  }

  dispatch(event) {
    const { state, effects } = this.step(this.state, event, this.now);
    this.state = state;
    for (const effect of effects) this[effect.type](effect);
    const microphones = [...this.tracks.values()].filter(({ input }) => input === "microphone");
    assert(!this.companion || !microphones.length, "companion: a microphone is open");
    assert(state.suspended || microphones.every(({ unprocessed, filtered }) =>
      unprocessed === this.unprocessed && !(unprocessed && filtered)), "processing: the setting is ignored");
    for (const [name, { wanted, problem }] of Object.entries(state.inputs)) {
      const running = [...this.tracks.values()].filter(({ input }) => input === name).length;
      assert(!wanted || name in this.consent, `consent: the ${name} is on, but the user has not turned it on`);
      assert(running <= (wanted || name === "microphone" ? 1 : 0), `consent: a ${name} runs that the button does not show`);
      assert(!problem || problem in strings.fr, `errors: no translation of ${problem}`);
      if (wanted || !(name in this.consent)) continue;
      assert(problem, `errors: the ${name} went off without an explanation`);
      assert(!problem.endsWith("Busy") || this.faulty, `fallback: a working ${name} was given up`);
      delete this.consent[name];
    }
    assert(!this.filters.camera || [...this.tracks.values()].every(({ input, filtered }) => input !== "camera" || filtered), "blur: a camera runs without it");
    assert.equal(speaker(state) || "laptop", this.expected("speaker"), "speaker: audio plays elsewhere");
  }

  expected(kind) { return this.present.includes(this.chosen[kind]) ? this.chosen[kind] : "laptop"; }

  listDevices() {
    this.dispatch({ type: "devices", devices: this.present.flatMap((id) => KINDS.map((kind) => ({ kind, id, group: id, label: id }))) });
  }

  // The model's effects.

  open({ input, capture, device, filtered, unprocessed }) {
    assert(!this.companion || input !== "microphone", "companion: a microphone is requested");
    this.operations.push(() => {
      if (this.jammed && filtered) return this.dispatch({ type: "filterFailed", input, capture });
      if (this.jammed) return this.dispatch({ type: "openFailed", input, problem: `${input}Busy` });
      if (!this.present.includes(device)) device = "laptop";
      this.tracks.set(capture, { input, device, filtered, unprocessed });
      this.dispatch({ type: "opened", input, device, label: device });
      const substitute = this.tracks.has(capture) && input in this.consent && device !== (this.chosen[input] ?? "laptop");
      assert(!substitute || this.announced[input] === device, `fallback: no notice names the new ${input}`);
    });
  }

  close({ capture }) { this.tracks.delete(capture); }

  notice({ key, label }) {
    assert(key in strings.fr, `errors: no translation of ${key}`);
    this.announced[key.replace("Switched", "")] = label;
  }

  connect({ resume }) {
    this.attempt(() => {
      if (this.expired) return this.fail("token");
      if (!resume || this.crashed) {
        Object.assign(this, { sequence: 0, inFlight: [], crashed: false });
        this.outbox.rejoined();
      }
      this.lostAt = undefined;
      this.dispatch({ type: "connected" });
    });
  }

  renew() {
    this.attempt(() => {
      this.expired = !this.settling && this.random.below(2) === 0;
      this.dispatch({ type: this.expired ? "waiting" : "renewed" });
    });
  }

  end({ why }) { assert.fail(`return: the page gave up (${why.kind})`); }

  attempt(answer) {
    assert(!this.attempting, "return: two attempts run at the same time");
    this.attempting = true;
    this.operations.push(() => {
      this.attempting = false;
      if (this.online) answer();
      else this.fail("unreachable");
    });
  }

  fail(kind) { this.dispatch({ type: "failed", why: { kind }, random: this.random.below(100) / 100 }); }

  // What the user and the world do.

  finish() { this.operations.splice(this.random.below(this.operations.length), 1)[0]?.(); }

  wait(ms = this.random.pick([100, 1000, 5000, 40_000])) {
    this.now += ms;
    for (const name of INPUTS) if (this.now - Math.max(this.lostAt, this.consent[name]) >= 60_000) delete this.consent[name];
    this.dispatch({ type: "tick" });
    if (this.lostAt !== undefined) return;
    this.outbox.flush();
    for (const packet of this.inFlight.splice(0)) this.arrived.push(...[this.reader.read(decodeData(encodeData(packet)))?.text].filter(Boolean));
    this.outbox.acknowledge(this.sequence);
  }

  press() {
    const input = this.random.pick(INPUTS), on = !this.state.inputs[input].wanted;
    if (on && !(this.companion && input === "microphone")) this.consent[input] = this.now;
    else delete this.consent[input];
    this.dispatch({ type: "want", input, on });
  }

  choose() {
    const kind = this.random.pick(KINDS);
    this.dispatch({ type: "choose", kind, device: this.announced[kind] = this.chosen[kind] = this.random.pick(this.present) });
  }

  replug() {
    const ended = [...this.tracks].filter(([, { device }]) => device === "dock");
    this.present = this.present.length > 1 ? ["laptop"] : ["laptop", "dock"];
    this.listDevices();
    for (const [capture, { input }] of ended) this.dispatch({ type: "captureEnded", input, capture });
  }

  glitch() {
    const [capture, { input } = {}] = this.random.pick([...this.tracks]) ?? [];
    if (!this.tracks.delete(capture)) return;
    if (input === "screen") delete this.consent.screen;
    this.faulty = true;
    this.dispatch({ type: "captureEnded", input, capture });
  }

  filter() {
    const input = this.random.pick(["camera", "microphone"]);
    this.dispatch({ type: "filter", input, on: this.filters[input] = !this.filters[input] });
  }

  changeSeat() {
    delete this.consent.microphone;
    this.dispatch({ type: "companion", on: this.companion = !this.companion });
  }

  switchProcessing() { this.dispatch({ type: "unprocessed", on: this.unprocessed = !this.unprocessed }); }

  breakFilter() {
    for (const [capture, { input, filtered }] of [...this.tracks]) if (filtered) this.dispatch({ type: "filterFailed", input, capture });
  }

  jam() { Object.assign(this, { jammed: !this.jammed, faulty: true }); }

  network() {
    this.online = !this.online;
    if (!this.online) this.lose();
  }

  lose() {
    this.lostAt ??= this.now;
    this.dispatch({ type: "lost" });
  }

  crash() {
    this.crashed = true;
    this.lose();
  }

  sleep() {
    this.lostAt ??= this.now;
    this.expired = true;
    this.wait(12 * 60_000);
    this.lose();
  }

  say() {
    const text = `message ${this.said.length}`;
    this.outbox.add(text, write({ id: text, text }, this.now));
    this.said.push(text);
    if (this.lostAt === undefined) this.outbox.flush();
    if (this.optimistic) this.outbox.acknowledge(this.sequence);
  }

  moderate() {
    const input = this.random.pick(INPUTS), muted = this.random.below(2) === 0;
    if (muted) delete this.consent[input];
    this.dispatch({ type: "moderated", input, muted });
  }

  forbid() {
    const input = this.random.pick(INPUTS), on = !this.state.inputs[input].allowed;
    if (!on) delete this.consent[input];
    this.dispatch({ type: "allowed", input, on });
  }

  background() { this.dispatch({ type: "suspended", on: !this.state.suspended, interrupted: ["microphone"] }); }

  settle() {
    Object.assign(this, { online: true, jammed: false, settling: true });
    if (this.state.suspended) this.background();
    for (let second = 0; second < SETTLE_S; second++) {
      while (this.operations.length) this.finish();
      this.wait(1000);
    }
    assert.equal(this.state.connection.phase, "connected", "return: the meeting is not back");
    assert.deepEqual(this.arrived, this.said, "chat: messages are missing, repeated or out of order");
    for (const name of Object.keys(this.consent)) {
      assert.equal([...this.tracks.values()].find(({ input }) => input === name)?.device, this.expected(name), `fallback: the wrong ${name} runs, or none`);
    }
  }
}

/** Plays one seed, and throws at the first violation. defect replaces a part of the page, to test this simulation. */
export function simulate(seed, { hybrid, ...defect } = {}) {
  const world = new World(seed, defect);
  for (let i = 0; i < STEPS; i++) world[world.random.weighted(hybrid ? HYBRID_ACTIONS : ACTIONS)]();
  world.settle();
}
