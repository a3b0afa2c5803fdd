// @ts-check
// The one owner of the page's devices and connection. It passes every event through the model, and acts on the result.
import { INPUTS } from "../state/model/inputs.js";
import { initialState, step } from "../state/model/model.js";
import { close, listDevices, loadFilter, open, problemOf, settingsOf } from "./capture.js";
import { backgrounds } from "./effects/backgrounds.js";
import { platform } from "../browser/platform.js";
import { idleTime } from "../browser/presence.js";
import { memory, tabMemory } from "../browser/storage.js";

/** @import { Effect, Event, Failure, InputName, State } from "../state/model/model.js" */
/** @import { Capture } from "./capture.js" */

/**
 * @typedef {{token: string} | {waiting: true} | {refusal: Failure}} Renewal
 *
 * @typedef {object} Call
 * @property {import("../client/session.js").Session} session
 * @property {() => Promise<Renewal>} [renew] asks for another token; it is retried if it throws
 * @property {(why: Failure | null) => void} ended why is null if the user left
 *
 * @typedef {{changed: () => void, notice?: (key: string, label?: string) => void}} Observer
 */

/** In ms. */
const TICK_INTERVAL = 1000;
const REMEMBERED = /** @type {const} */ (["microphone", "camera"]);

export class Controller {
  /** @type {State} */
  state;
  /** @type {Map<number, Capture>} */
  #captures = new Map();
  /** @type {Call | undefined} */
  #call;
  /** @type {Set<Observer>} */
  #observers = new Set();
  /** @type {Event[]} */
  #queue = [];
  #clock = Date.now();
  #timer = 0;

  constructor() {
    const [microphone, camera] = REMEMBERED.map((name) => (tabMemory.get(name) ?? memory.get(name)) !== "off");
    const chosen = (/** @type {string} */ kind) => memory.get(`${kind}-id`) ?? "";
    this.state = initialState({ microphone, camera }, { microphone: chosen("microphone"), camera: chosen("camera"), speaker: chosen("speaker") });
    for (const name of REMEMBERED) this.state.inputs[name].filtered = memory.get(`${name}-filter`) === "on";
    this.state.unprocessed = memory.get("unprocessed") === "on";
    backgrounds.onFallback = () => this.#run({ type: "notice", key: "backgroundFailed" });
    navigator.mediaDevices?.addEventListener("devicechange", () => this.listDevices());
    addEventListener("pagehide", () => this.dispatch({ type: "leave" }));
    addEventListener("online", () => {
      this.#call?.session.abandonAttempt();
      this.dispatch({ type: "online" });
    });
    document.addEventListener("visibilitychange", () => {
      const interrupted = REMEMBERED.filter((name) => this.device(name)?.muted);
      if (platform.mobile) this.dispatch({ type: "suspended", on: document.hidden, interrupted });
    });
    this.listDevices();
  }

  /**
   * @param {Observer} observer
   * @param {AbortSignal} [signal]
   */
  observe(observer, signal) {
    this.#observers.add(observer);
    signal?.addEventListener("abort", () => this.#observers.delete(observer));
  }

  /**
   * @param {InputName} name
   * @returns {MediaStreamTrack | null} null unless the input is on
   */
  track(name) { return (this.state.inputs[name].wanted && this.#capture(name)?.track) || null; }

  /**
   * @param {InputName} name
   * @returns {MediaStreamTrack | null} the open device without its filter, even while it is muted. It must stay on this computer.
   */
  device(name) { return this.#capture(name)?.source ?? this.#capture(name)?.track ?? null; }

  /** @param {InputName} name */
  #capture(name) { return this.#captures.get(this.state.inputs[name].capture); }

  /** @returns {import("../state/call.js").Devices} */
  report() {
    const [microphone, camera, screen] = INPUTS.map((name) => this.track(name));
    return { ...this.state, tracks: { microphone, camera, screen } };
  }

  /**
   * Handles a choice of the user that the browser remembers for later visits.
   * @param {Extract<Event, {type: "want" | "choose" | "filter" | "unprocessed"}>} event
   */
  choose(event) {
    if (event.type === "choose") memory.set(`${event.kind}-id`, event.device);
    else if (event.type === "unprocessed") memory.set("unprocessed", event.on ? "on" : "off");
    else memory.set(event.type === "filter" ? `${event.input}-filter` : event.input, event.on ? "on" : "off");
    this.dispatch(event);
  }

  async listDevices() { this.dispatch({ type: "devices", devices: await listDevices() }); }

  /** @param {Call} call */
  join(call) {
    this.dispatch({ type: "leave" });
    this.#call = call;
    this.dispatch({ type: "join", urls: call.session.bases.length, nodes: call.session.regions.length, renewable: Boolean(call.renew) });
  }

  /**
   * Handles an event, after any that is being handled.
   * @param {Event} event
   */
  dispatch(event) {
    if (this.#queue.push(event) > 1) return;
    for (; this.#queue.length; this.#queue.shift()) {
      try {
        this.#handle(this.#queue[0]);
      } catch (err) {
        reportError(err); // the mute button must keep working
      }
    }
  }

  /** @param {Event} event */
  #handle(event) {
    // performance.now() stops while the computer sleeps.
    const before = this.#clock;
    this.#clock = Date.now();
    const now = this.state.now + Math.max(0, this.#clock - before);
    const { state, effects } = step(this.state, event, now, idleTime());
    this.state = state;
    clearTimeout(this.#timer);
    const retryIn = state.connection.retryAt - state.now;
    if (state.view === "call") this.#timer = setTimeout(() => this.dispatch({ type: "tick" }), retryIn > 0 ? Math.min(retryIn, TICK_INTERVAL) : TICK_INTERVAL);

    const microphone = this.#capture("microphone");
    if (microphone) microphone.track.enabled = state.inputs.microphone.wanted;
    for (const effect of effects) this.#run(effect);
    if (state.companion) this.#dropScreenAudio();
    for (const name of INPUTS) this.#call?.session.publications.set(name, this.#capture(name), state.inputs[name]);
    for (const observer of this.#observers) observer.changed();
    for (const name of REMEMBERED) tabMemory.set(name, state.inputs[name].wanted ? "on" : "off");
  }

  /** A companion's computer plays that audio into the room's microphone, so the others would hear it twice. */
  #dropScreenAudio() {
    const screen = this.#capture("screen");
    if (!screen?.audio) return;
    screen.audio.stop();
    screen.audio = undefined;
    this.#run({ type: "notice", key: "companionAudioWithheld" });
  }

  /** @param {Effect} effect */
  #run(effect) {
    switch (effect.type) {
      case "open":
        return this.#open(effect);
      case "close": {
        const capture = this.#captures.get(effect.capture);
        if (capture) close(capture);
        return this.#captures.delete(effect.capture);
      }
      case "notice":
        return this.#observers.forEach((observer) => observer.notice?.(effect.key, effect.label));
      case "connect":
        return this.#attempt(({ session }) => session.connect(effect.resume).then(() => ({ type: "connected" })));
      case "renew":
        return this.#attempt(renew);
      case "end": {
        const call = this.#call;
        this.#call = undefined;
        call?.session.close(!effect.why);
        return call?.ended(effect.why);
      }
    }
  }

  /** @param {Extract<Effect, {type: "open"}>} effect */
  async #open({ input, capture, device, filtered, unprocessed }) {
    const filterFailed = (/** @type {unknown} */ err) => {
      console.info(`the ${input}'s filter failed`, err);
      this.dispatch({ type: "filterFailed", input, capture });
    };
    // The device stays closed during the download.
    const filter = filtered && await loadFilter(input).catch(filterFailed);
    if (filtered && !filter) return;
    const barred = input === "microphone" && this.state.companion; // since the download started
    if (barred) return this.dispatch({ type: "openFailed", input, problem: "" });
    try {
      const opened = await open(input, device, unprocessed), { track } = opened;
      const ended = track.onended = () => this.dispatch({ type: "captureEnded", input, capture });
      try {
        this.#captures.set(capture, filter ? filter(opened, filterFailed) : opened);
      } catch (err) {
        close(opened);
        return filterFailed(err);
      }
      this.dispatch({ type: "opened", input, device: settingsOf(track).deviceId ?? "", label: track.label });
      if (opened.audioWithheld) this.#run({ type: "notice", key: "screenAudioWithheld" });
      if (track.readyState === "ended") ended();
    } catch (err) {
      console.info(`the ${input} did not open`, err);
      this.dispatch({ type: "openFailed", input, problem: problemOf(input, err) });
    }
    this.listDevices();
  }

  /** @param {(call: Call) => Promise<Event>} action its outcome is dropped if the call has ended meanwhile */
  async #attempt(action) {
    const call = this.#call;
    if (!call) return;
    /** @type {Event} */
    const outcome = await action(call).catch((err) => {
      console.info("not connected", err);
      return { type: "failed", why: { kind: err.kind ?? "unexpected", text: err.text }, random: Math.random() };
    });
    if (call === this.#call) this.dispatch(outcome);
  }
}

/**
 * @param {Call} call
 * @returns {Promise<Event>}
 */
async function renew(call) {
  const renewal = await call.renew?.() ?? { refusal: { kind: "token" } };
  if ("refusal" in renewal) return { type: "dismissed", why: renewal.refusal };
  if ("waiting" in renewal) return { type: "waiting" };
  call.session.token = renewal.token;
  return { type: "renewed" };
}
