// @ts-check
// The hosts' switches and menus for the whole meeting. Each shows the user's choice until the server reports another.
import { Feedback } from "../../../web/page/state/feedback.js";
import { Store } from "../../../web/page/state/store.js";

/** By the ID of each control. */
const INITIAL = {
  lock: false, "allow-screen": true, webinar: false, "chat-history": false, "chat-mode": "everyone",
  "private-chat": true, "spoken-language": "", "subtitles-on": false, "transcript-on": false, "minutes-on": false,
};

/**
 * @typedef {typeof INITIAL} Values
 * @typedef {keyof Values} Control
 *
 * @typedef {object} State
 * @property {Values} shown
 * @property {Values} reported by the server
 * @property {Control[]} sending has an entry for each change that has not been answered
 */

/** @type {Record<Control, (shown: Values) => [route: string, body: object] | undefined>} */
const REQUESTS = {
  lock: (shown) => ["/lock", { on: shown.lock }],
  "allow-screen": (shown) => ["/screen", { on: shown["allow-screen"] }],
  webinar: (shown) => ["/webinar", { on: shown.webinar }],
  "chat-history": (shown) => ["/chat/history", { on: shown["chat-history"] }],
  "chat-mode": (shown) => ["/chat/mode", { mode: shown["chat-mode"] }],
  "private-chat": (shown) => ["/chat/private", { on: shown["private-chat"] }],
  "spoken-language": (shown) => (shown["subtitles-on"] ? transcription(shown, {}) : undefined),
  // Minutes need a transcript, and a transcript needs subtitles.
  "subtitles-on": (shown) => transcription(shown, { on: shown["subtitles-on"], transcript: false, minutes: false }),
  "transcript-on": (shown) => transcription(shown, { minutes: false }),
  "minutes-on": (shown) => transcription(shown, { transcript: true }),
};

/**
 * @param {Values} shown
 * @param {{on?: boolean, transcript?: boolean, minutes?: boolean}} change
 * @returns {[string, object]}
 */
const transcription = ({ "spoken-language": language, "transcript-on": transcript, "minutes-on": minutes }, change) =>
  ["/transcription", { on: true, language, transcript, minutes, ...change }];

/**
 * @param {import("./moderation.js").Status} status
 * @param {import("../../../web/page/state/extension.js").Status} speech
 * @returns {Partial<Values>} without subtitles, the server has no language
 */
export const reportedValues = (status, { state, transcript, minutes, language = "" }) => ({
  lock: status.locked, "allow-screen": status.screen_share, webinar: Boolean(status.webinar),
  "chat-history": Boolean(status.chat_history), "chat-mode": status.chat ?? "everyone",
  "private-chat": status.private_chat ?? true,
  "subtitles-on": state !== "stopped", "transcript-on": transcript, "minutes-on": minutes,
  ...state !== "stopped" && { "spoken-language": language },
});

/**
 * Shows a value only when it changes on the server, so that a report does not undo a change that is on its way there.
 * @param {State} state
 * @param {Partial<Values>} values
 */
function report({ shown, reported, sending }, values) {
  const changed = /** @type {[Control, unknown][]} */ (Object.entries(values))
    .filter(([control, value]) => !sending.includes(control) && reported[control] !== value);
  for (const copy of [shown, reported]) Object.assign(copy, Object.fromEntries(changed));
}

/**
 * @param {State} state
 * @param {Control} control
 * @param {string | boolean} value
 */
function show({ shown }, control, value) {
  Object.assign(shown, { [control]: value });
}

/** @extends {Store<State>} */
export class HostControls extends Store {
  feedback = new Feedback();
  #command;
  #read;
  /** @type {Map<Control, Promise<void>>} the last change of each */
  #changes = new Map();

  /**
   * @param {(route: string, body?: object) => Promise<void>} command
   * @param {() => Partial<Values>} read returns what the server has reported
   */
  constructor(command, read) {
    super({ shown: INITIAL, reported: INITIAL, sending: [] });
    this.#command = command;
    this.#read = read;
  }

  /** Call this when the server has reported something. */
  follow() { this.update(report, this.#read()); }

  /**
   * Sends a control's changes one after another, and restores its value if the server refuses.
   * @param {Control} control
   * @param {string | boolean} value
   */
  async change(control, value) {
    this.update(show, control, value);
    this.set({ sending: [...this.state.sending, control] });
    const previous = this.#changes.get(control) ?? Promise.resolve();
    const sent = previous.then(() => this.feedback.run(control, () => this.#send(control)));
    this.#changes.set(control, sent);
    await sent;
    this.set({ sending: this.state.sending.toSpliced(this.state.sending.indexOf(control), 1) });
    this.follow();
  }

  /** @param {Control} control */
  async #send(control) {
    const request = REQUESTS[control](this.state.shown);
    try {
      if (request) await this.#command(...request);
    } catch (err) {
      this.update(show, control, this.state.reported[control]);
      throw err;
    }
  }
}
