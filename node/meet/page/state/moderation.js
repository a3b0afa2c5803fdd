// @ts-check
// What hosts and co-hosts know about the running meeting, and their requests.
import { t } from "../../../web/page/i18n.js";
import { confirmDecision, cue, decideOnKeys, notify, ring } from "../../../web/page/state/extension.js";
import { Feedback } from "../../../web/page/state/feedback.js";
import { Store } from "../../../web/page/state/store.js";
import { Feed } from "./feed.js";
import { titleOf } from "./format.js";
import { groupOfRoom } from "./groups/room.js";
import { HostControls, reportedValues } from "./hostcontrols.js";
import { offersFor } from "./offers.js";
import { describeRestrictions, hasNewKnock } from "./waitingroom.js";

/** @import { Participant } from "../../../web/page/client/extension.js" */
/** @import { CallState } from "../../../web/page/state/extension.js" */
/** @import { Visitor } from "./waitingroom.js" */

/**
 * @typedef {object} Status the response of the route /state
 * @property {import("../client/api.js").Meeting} meeting
 * @property {boolean} locked
 * @property {boolean} [screening] new guests need approval although the link is open
 * @property {boolean} screen_share
 * @property {boolean} [webinar]
 * @property {boolean} [chat_history]
 * @property {string} [chat] who may write
 * @property {boolean} [private_chat]
 * @property {Visitor[]} waiting
 * @property {Visitor[]} [removed]
 * @property {string} [interrupted_recording] the ID of one that has stopped by itself
 * @property {boolean} [recording] unlike the room's own flag, it is false for a stream alone
 * @property {Stream} [stream]
 *
 * @typedef {object} Stream
 * @property {"off" | "connecting" | "live" | "retrying" | "failed"} state
 * @property {string} [id]
 * @property {string[]} [servers]
 * @property {boolean} [closed] a live output, possibly an application's, runs during a closed session
 * @property {boolean} [paused] by that session
 *
 * @typedef {object} State
 * @property {Status} status
 * @property {boolean} known the server has sent the status
 * @property {string} interruption the ID of the interrupted recording that the user is told of, or ""
 * @property {string} knownFailure the ID of a failed stream that needs no mention, or ""
 *
 * @typedef {object} Abandoned what the last host would leave behind
 * @property {boolean} storing a recording, a stream or a transcript
 * @property {string} restrictions
 */

/**
 * An interruption stays until it is dismissed or a recording starts, because a host who is presenting looks at another
 * window. One from before the call is not reported.
 * @param {State} state
 * @param {Status} status
 */
function statusReceived(state, status) {
  const id = status.interrupted_recording ?? "";
  if (state.known && id !== (state.status.interrupted_recording ?? "")) state.interruption = id;
  if (!state.known && status.stream?.state === "failed") state.knownFailure = status.stream.id ?? "";
  Object.assign(state, { status, known: true });
}

/** @extends {Store<State>} */
export class Moderation extends Store {
  /** Of the participant list. The controls have their own. */
  feedback = new Feedback();
  controls = new HostControls((route, body) => this.#command(route, body),
    () => reportedValues({ ...this.state.status, locked: this.locked }, this.call.state.subtitles.status));
  /** The server has reported a lock that the keys may lack, as after this page has been reloaded. */
  #lockReported = false;
  /** @type {Feed<Status>} */
  #feed;
  #inGroups;

  /**
   * @param {import("./context.js").MeetingContext} context
   * @param {import("../../../web/page/state/extension.js").CallStore} call
   * @param {() => boolean} [inGroups] whether groups are open
   */
  constructor(context, call, inGroups = () => false) {
    const status = { meeting: context.meeting, locked: false, screen_share: true, waiting: [] };
    super({ status, known: false, interruption: "", knownFailure: "" });
    this.context = context;
    this.call = call;
    this.#inGroups = inGroups;
    this.#feed = new Feed(context.client, call, {
      route: () => (this.moderates ? "/state" : ""),
      watching: () => this.moderates,
      receive: (/** @type {Status} */ response) => this.#receive(response),
    });
    call.subscribe((state, before) => this.#followCall(state, before));
    this.#feed.start();
  }

  /** @returns {boolean} */
  get moderates() { return this.call.state.room.self.role !== ""; }

  /** @returns {boolean} in an encrypted meeting by the pages, and otherwise by the server */
  get locked() {
    const { keys } = this.call.state.room;
    return keys ? keys.locked || this.#lockReported : this.state.status.locked;
  }

  /**
   * @param {string} route
   * @param {{on?: boolean}} [body]
   */
  async #command(route, body) {
    const locks = route === "/lock";
    if (locks) this.#lockKeys(Boolean(body?.on));
    await this.#feed.command(route, body);
    if (locks && body?.on && this.call.state.room.keys) this.call.update(confirmDecision, t("keysLocked"));
  }

  /** @param {boolean} on */
  #lockKeys(on) {
    this.#lockReported = false;
    this.call.update(decideOnKeys, { kind: "lock", on, withAbsent: this.#inGroups() });
  }

  /** The switch must not show a lock that is only the node's word. */
  #adoptLock() {
    const { keys } = this.call.state.room;
    if (!this.#lockReported || !keys?.sending) return;
    this.#lockReported = false;
    if (!keys.locked && this.moderates) this.#lockKeys(true);
  }

  /**
   * @param {Readonly<CallState>} state
   * @param {Readonly<CallState>} before
   */
  #followCall({ room: { self, keys }, subtitles }, before) {
    if (subtitles.status !== before.subtitles.status || keys?.locked !== before.room.keys?.locked) this.controls.follow();
    this.#adoptLock();
    if (self.role === before.room.self.role) return;
    this.call.update(notify, t(self.role ? "youAreCohost" : "youAreNotCohost"));
    if (!self.role) this.set({ status: { ...this.state.status, waiting: [] } });
  }

  /** @param {Status} status */
  #receive(status) {
    const { call, state: before, streamWarning: warned } = this, title = titleOf(status.meeting);
    if (!this.moderates) return; // the user has lost their role since the request
    this.update(statusReceived, status);
    this.#lockReported = status.locked && (this.#lockReported || !before.status.locked);
    this.#adoptLock();
    this.controls.follow();
    if (hasNewKnock(status.waiting, before.status.waiting)) call.update(cue, "knock");
    if (this.state.interruption && this.state.interruption !== before.interruption) call.update(ring);
    if (this.streamWarning && this.streamWarning !== warned) call.update(cue, "knock");
    if (title !== call.state.meeting.title) call.update(({ meeting }) => { meeting.title = title; });
  }

  dismissInterruption() { this.set({ interruption: "" }); }

  /**
   * @param {"admit" | "refuse"} decision
   * @param {Visitor[]} visitors those on screen, so that "all" leaves out one who has arrived since
   */
  decide(decision, visitors) {
    if (decision === "admit") this.#expect(visitors);
    return this.#feed.command(`/${decision}`, { ids: visitors.map(({ id }) => id) });
  }

  /**
   * Spares the user a second question, about the key of someone who comes during a lock.
   * @param {Pick<Visitor, "id" | "name">[]} visitors an ID is the start of an identity
   */
  #expect(visitors) {
    const expected = visitors.map(({ id, name }) => ({ prefix: `${id}-`, name }));
    this.call.update(decideOnKeys, { kind: "expect", visitors: expected });
  }

  /** @param {Pick<Visitor, "id" | "name">} removed */
  async readmit({ id, name }) {
    this.#expect([{ id, name }]);
    await this.#feed.command("/readmit", { ids: [id] });
    this.call.update(notify, t("readmitDone", { name }));
  }

  muteAll() { return this.#send("/mute", { all: true }, t("mutedAll")); }

  lowerAll() { return this.#send("/lower", { all: true }, t("loweredAll")); }

  /** @param {Participant} participant */
  offersFor(participant) {
    const { room, subtitles: { status } } = this.call.state, { speech } = this.context.session;
    const separatesVoices = status.state === "stopped" ? speech?.room_microphones : status.roomMicrophones;
    return offersFor(room.self, participant, Boolean(separatesVoices));
  }

  /**
   * @param {import("./offers.js").Offer} offer
   * @param {Participant} participant
   */
  async apply({ name: action, route, on }, { identity, name }) {
    const holds = action === "hold", listed = holds || action === "remove";
    const confirmation = holds && this.state.status.chat_history ? "holdDoneShared" : `${action}Done`;
    if (!listed) return this.#send(route, { identity, on }, t(confirmation, { name }));
    this.call.update(decideOnKeys, { kind: "remove", identity, withAbsent: this.#inGroups() });
    await this.context.client.post(route, { identity, name });
    this.call.update(confirmDecision, t(confirmation, { name }));
    if (holds) await this.#feed.refresh();
  }

  /**
   * @param {string} route
   * @param {object} body
   * @param {string} confirmation
   */
  async #send(route, body, confirmation) {
    await this.context.client.post(route, body);
    this.call.update(notify, confirmation);
  }

  /** @returns {Stream} */
  get stream() { return this.state.status.stream ?? { state: "off" }; }

  get streaming() { return this.stream.state !== "off" && this.stream.state !== "failed"; }

  /** The room reports a change sooner, but takes a stream for a recording, and knows nothing of another room's. */
  get recording() {
    const { room } = this.call.state;
    return this.streaming || groupOfRoom(room.name) ? Boolean(this.state.status.recording) : room.recording;
  }

  /**
   * What hosts must know about the stream.
   * @returns {"" | "streamFailed" | "streamRetrying" | "streamPaused" | "streamContinues"} the key of a text
   */
  get streamWarning() {
    const { status: { locked, waiting }, knownFailure } = this.state, { state, id, closed, paused } = this.stream;
    if (!this.moderates) return "";
    if (paused) return "streamPaused";
    if (closed || this.streaming && (locked || waiting.some(({ held }) => held))) return "streamContinues";
    return state === "retrying" ? "streamRetrying" : state === "failed" && id !== knownFailure ? "streamFailed" : "";
  }

  dismissStreamFailure() { this.set({ knownFailure: this.stream.id ?? "" }); }

  /** @param {{server: string, key: string}} destination */
  startStream(destination) { return this.#feed.command("/stream/start", destination); }

  continueStream() { return this.#feed.command("/stream/continue"); }

  stopStream() { return this.#feed.command("/stream/stop"); }

  toggleRecording() { return this.#feed.command(this.recording ? "/recording/stop" : "/recording/start"); }

  endMeeting() { return this.context.client.post("/end"); }

  unlock() {
    this.#lockKeys(false);
    return this.context.client.post("/lock", { on: false });
  }

  /** Stops the recording, the stream and the transcript. Subtitles continue. */
  async stopStoring() {
    const { client } = this.context, { status } = this.call.state.subtitles;
    if (status.transcript) await client.post("/transcription", { on: true, language: status.language });
    if (this.recording) await client.post("/recording/stop");
    if (this.streaming) await client.post("/stream/stop");
  }

  /**
   * @param {boolean} inGroups other rooms may then have participants, and hosts
   * @returns {Abandoned | undefined} undefined if the user can leave without a question
   */
  abandonedByLeaving(inGroups) {
    const { room: { self, participants, recovering }, subtitles } = this.call.state;
    const others = [...participants.values()].filter(({ identity }) => identity !== self.identity);
    if (!self.role || recovering || others.some(({ role }) => role)) return undefined;
    const storing = this.recording || this.streaming || subtitles.status.transcript;
    const restrictions = describeRestrictions(this.state.status);
    return others.length || storing || restrictions || inGroups ? { storing, restrictions } : undefined;
  }
}
