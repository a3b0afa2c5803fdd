// A call's state without a DOM, a node or a clock. Every state is frozen, so a transition that changes the previous one
// throws.
import { decodeResponse, encodeResponse, Source, TrackType } from "../../../node/web/page/client/messages.js";
import { Roster } from "../../../node/web/page/client/roster.js";
import { initialCall, step } from "../../../node/web/page/state/call.js";
import { initialState } from "../../../node/web/page/state/model/model.js";
import { loadPreferences } from "../../../node/web/page/state/preferences.js";
import { devicesChanged, roomChanged, windowChanged } from "../../../node/web/page/state/room.js";
import "../lib/texts.mjs";

/** The node's time when the test's clock is 0. */
export const EPOCH = Date.parse("2026-01-01T10:00:00Z");

/**
 * Returns a ParticipantInfo. Its tracks are "camera-", "microphone-" and "screen-", followed by the identity.
 * @param {string} identity
 * @param {object} [options] further fields, and whether the camera is on, the microphone open and a screen shared
 */
export function info(identity, { camera = true, open = false, screen = false, permission, ...fields } = {}) {
  const tracks = [
    { sid: `camera-${identity}`, type: TrackType.VIDEO, source: Source.CAMERA, muted: !camera },
    { sid: `microphone-${identity}`, type: TrackType.AUDIO, source: Source.MICROPHONE, muted: !open },
    ...screen ? [{ sid: `screen-${identity}`, type: TrackType.VIDEO, source: Source.SCREEN_SHARE }] : [],
  ];
  const participant = {
    identity, sid: `PA_${identity}`, version: 1, tracks, ...fields,
    permission: { canPublish: true, canPublishData: true, ...permission },
  };
  return decodeResponse(encodeResponse({ update: { participants: [participant] } })).update.participants[0];
}

/** p1, p2 and so on. */
export const crowd = (count) => Array.from({ length: count }, (_, i) => `p${i + 1}`);

function freeze(value) {
  if (typeof value !== "object" || value === null || Object.isFrozen(value) || ArrayBuffer.isView(value)) return value;
  const collection = value instanceof Map || value instanceof Set;
  for (const method of collection ? ["set", "add", "delete", "clear"] : []) {
    Object.defineProperty(value, method, { value() { throw new TypeError(`${method} on a previous state`); } });
  }
  Object.freeze(value);
  (collection ? [...value.values()] : Object.values(value)).forEach(freeze);
  return value;
}

export class TestCall {
  now = 0;
  roster = new Roster();
  /** Those of all steps since the last call of take. */
  effects = [];
  signal = new AbortController().signal;
  #subscribers = [];

  /**
   * Joins as "me". Unless options.enter is false, it then enters and lets the welcome pass.
   * @param {(string | object)[]} others identities or infos
   */
  constructor(others = ["ada", "bob"], { enter = true, self = info("me"), meeting = "council", ...room } = {}) {
    const devices = { ...initialState({ microphone: true, camera: true }, {}), tracks: {} };
    this.state = initialCall({
      meeting: { id: meeting, title: "Council", invitation: "" }, devices, preferences: loadPreferences(meeting),
      room: {
        name: "", self: this.roster.self, participants: new Map(), short: false, count: 0, recording: false,
        recovering: false, moving: false, media: new Map(), audible: [], paused: new Set(), quality: "",
        connection: { rtt: NaN, up: {}, down: {} }, reception: new Map(),
      },
    });
    this.join(self, others, { name: "main", ...room });
    if (!enter) return;
    this.enter();
    this.wait(60_000);
    this.take();
  }

  update(transition, ...args) {
    const before = freeze(this.state);
    this.state = step(before, { now: this.now, serverTime: EPOCH + this.now }, transition, ...args);
    this.effects.push(...this.state.effects);
    for (const subscriber of this.#subscribers) subscriber(this.state, before);
  }

  subscribe(subscriber) { this.#subscribers.push(subscriber); }

  /** Takes each step that the state asks for within a time. */
  wait(ms) {
    const end = this.now + ms;
    while (this.state.wakeAt <= end) {
      this.now = this.state.wakeAt;
      this.update(() => {});
    }
    this.now = end;
  }

  /** Returns the effects of a type, and forgets all. */
  take(type) { return this.effects.splice(0).filter((effect) => effect.type === type); }

  get notices() { return this.state.notices.queue.map(({ text }) => text); }

  get tiles() { return this.state.stage.tiles.map(({ key }) => key).join(" "); }

  connection(phase) {
    const { devices } = this.state;
    this.update(devicesChanged, { ...devices, connection: { ...devices.connection, phase } });
  }

  enter() {
    this.connection("connected");
    this.update(windowChanged, { gridWidth: 1350, gridHeight: 600 });
  }

  /** Starts a new session. */
  join(self, others, room) {
    this.roster.reset(self, others.map((other) => (typeof other === "string" ? info(other) : other)));
    this.report(room);
  }

  report(changes) {
    const { self, participants, count } = this.roster;
    this.update(roomChanged, { ...this.state.room, self, participants, count, ...changes });
  }

  /** Adds a participant, or replaces their entry. */
  change(identity, options) {
    this.roster.update([info(identity, options)]);
    this.report();
  }

  /** Makes one participant the only speaker. */
  speak(identity) {
    const { participants } = this.roster;
    this.roster.speakers([...participants.values()]
      .map((p) => ({ sid: p.sid, level: 1, active: p.identity === identity })));
    this.report();
  }
}
