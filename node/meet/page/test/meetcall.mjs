// A call of the meeting service without a DOM or a node, in virtual time.
import { setImmediate } from "node:timers/promises";
import { forgetDrafts } from "../../../web/page/browser/keptdrafts.js";
import { Attribute } from "../../../web/page/client/messages.js";
import { TestCall, info } from "../../../../bench/e2e/test/pagecall.mjs";

globalThis.reportError ??= (err) => { throw err; };

/** In ms. */
const TIME_STEP = 100;

/** The options of info for a host or a co-host. */
export const role = (name) => ({ attributes: { [Attribute.ROLE]: name } });

/** Stands for a MeetingClient. */
export class TestClient {
  /** By route: the response, an error to throw, or a function of the body that returns either. */
  routes = {};
  #requests = [];

  async request(method, route, { body } = {}) {
    this.#requests.push({ method, route, body });
    const given = this.routes[route], response = typeof given === "function" ? await given(body) : given;
    if (response instanceof Error) throw response;
    return structuredClone(response);
  }

  post(route, body = {}) { return this.request("POST", route, { body }); }

  /** Returns the routes that were read, and forgets all requests. */
  takeReads() { return this.#take("GET").map(({ route }) => route); }

  /** Returns each route that was posted to and its body, and forgets all requests. */
  takePosts() { return this.#take("POST").map(({ route, body }) => [route, body]); }

  #take(method) { return this.#requests.splice(0).filter((request) => request.method === method); }
}

/**
 * Makes timers and performance.now virtual, and gives the test an empty storage for its tab.
 * @param {import("node:test").TestContext} t
 */
export function startTab(t) {
  const ended = new AbortController(), clock = { now: 0 };
  t.mock.timers.enable({ apis: ["setTimeout"] });
  t.mock.method(performance, "now", () => clock.now);
  t.after(() => {
    ended.abort();
    forgetDrafts();
    sessionStorage.clear();
  });
  return {
    clock,
    signal: ended.signal,
    /** Lets time pass, and everything happen that is due. */
    async pass(ms = 0) {
      await setImmediate();
      for (let left = ms; left > 0; left -= TIME_STEP) {
        clock.now += TIME_STEP;
        t.mock.timers.tick(TIME_STEP);
        await setImmediate();
      }
    },
  };
}

/**
 * @param {import("node:test").TestContext} t
 * @param {object} [self] the options of info for the user
 * @param {(string | object)[]} [others]
 */
export function startCall(t, self = {}, others = undefined) {
  const { clock, signal, pass } = startTab(t);
  const call = new TestCall(others, { self: info("me", self) }), client = new TestClient();
  call.signal = signal;
  const meeting = { title: "Council", path: "/m/id/link" };
  return {
    call, client, clock, pass, context: { client, meeting, session: {}, signal },
    /** Returns the names of the tones since the last time. */
    takeTones: () => call.effects.splice(0).flatMap(({ type, name }) => ({ cue: name, chime: type })[type] ?? []),
  };
}

/** Stands for the tab's storage. */
export function fakeMemory() {
  const stored = new Map();
  return { get: (key) => stored.get(key) ?? null, set: (key, value) => stored.set(key, value) };
}
