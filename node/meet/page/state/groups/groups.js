// @ts-check
// Breakout groups during a call. The server moves the participants, so this only shows the groups and sends requests.
import { tabMemory } from "../../../../web/page/browser/storage.js";
import { t } from "../../../../web/page/i18n.js";
import { closePanel, cue, isCompanion, limitCompanion, notify } from "../../../../web/page/state/extension.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { Store } from "../../../../web/page/state/store.js";
import { Feed } from "../feed.js";
import { Countdown } from "./countdown.js";
import { Debrief } from "./debrief.js";
import { defaultName } from "./layout.js";
import { Planner, setPeople } from "./planner.js";
import { groupOfRoom, mainRoomOf } from "./room.js";

/**
 * @typedef {{id: string, name: string, help?: boolean}} Group
 *
 * @typedef {object} Person
 * @property {string} id empty for one who cannot be moved
 * @property {string} name
 * @property {string} role
 * @property {string} in the ID of their group, or ""
 * @property {string} [stays] why they are not moved
 * @property {boolean} [sidelined] they receive nothing from the main room, in which they have stayed as a companion
 * @property {boolean} [interpreter]
 * @property {number} [party] the same for an interpreter and those who stay with them
 *
 * @typedef {object} Overview the response of the route /groups
 * @property {Group[]} groups empty while none are open
 * @property {string} own the ID of the user's group, or "" for the main room
 * @property {boolean} may_choose
 * @property {boolean} [may_return] to the main room, and from there to home
 * @property {string} [home]
 * @property {string} [invited] the ID of the group that waits for a companion, whom the server does not move unasked
 * @property {boolean} [sidelined] see Person
 * @property {boolean} [help] the main room calls for a host
 * @property {string[]} [latecomers] the names of those who wait there without a host
 * @property {number} left_ms
 * @property {Person[]} [people]
 * @property {boolean} [incomplete]
 * @property {import("./layout.js").Plan} [plan]
 * @property {import("./layout.js").Plan} [previous] the groups that were closed last
 *
 * @typedef {object} State
 * @property {Overview} overview
 * @property {Planner | undefined} planner exists from when a host first looks at it until the groups open
 * @property {string} draft of the user's next message to all groups
 */

/** The ID of the side panel. */
export const GROUPS_PANEL = "groups";
/** In seconds: the time to finish a sentence before the groups close. */
const CLOSING_TIME = 60;

/** @param {Overview} overview */
const roomsOf = ({ groups, help }) => [{ id: "", name: t("mainRoom"), help }, ...groups];

/** @extends {Store<State>} */
export class Groups extends Store {
  feedback = new Feedback();
  countdown = new Countdown(() => this.call.update(notify, t("groupsEnding"), { important: true }));
  /** @type {Feed<Overview>} */
  #feed;
  #client;
  /** @type {Map<string, string>} the name of each group so far, by its ID */
  #names = new Map();

  /**
   * @param {import("../../client/api.js").MeetingClient} client
   * @param {import("../../../../web/page/state/extension.js").CallStore} call
   */
  constructor(client, call) {
    const overview = { groups: [], own: "", may_choose: false, left_ms: 0 };
    super({ overview, planner: undefined, draft: "" });
    this.call = call;
    this.#client = client;
    this.debrief = new Debrief(call, (room) => this.#names.get(groupOfRoom(room)), tabMemory);
    this.#feed = new Feed(client, call, {
      route: () => (this.moderates && this.#shown ? "/groups?people" : "/groups"),
      watching: () => this.moderates && (this.open || this.#shown),
      receive: (/** @type {Overview} */ response) => this.#receive(response),
    });
    call.subscribe(() => this.#closeEmptyPanel());
    call.signal.addEventListener("abort", () => this.countdown.reset(0));
    this.#feed.start();
  }

  /** @returns {boolean} */
  get open() { return this.state.overview.groups.length > 0; }

  /** @returns {boolean} */
  get moderates() { return this.call.state.room.self.role !== ""; }

  /** @returns {boolean} */
  get #shown() { return this.call.state.panel === GROUPS_PANEL; }

  /** The group that the user is in. */
  get own() { return this.state.overview.groups.find(({ id }) => id === this.state.overview.own); }

  /** @returns {Group[]} */
  get rooms() { return roomsOf(this.state.overview); }

  /** The group to which the user can return from the main room. */
  get home() {
    const { groups, own, home, may_return: mayReturn } = this.state.overview;
    return mayReturn && !own ? groups.find(({ id }) => id === home) : undefined;
  }

  /** The group that the user, a companion in the main room, is asked to join. */
  get invited() {
    const { groups, own, invited } = this.state.overview;
    return !own && isCompanion(this.call.state) ? groups.find(({ id }) => id === invited) : undefined;
  }

  /** Whether the user's room has called for a host. */
  get helpAsked() { return Boolean((this.own ?? this.state.overview).help); }

  /** The rooms that ask for the user's help. */
  get calling() { return this.moderates ? this.rooms.filter(({ help }) => help) : []; }

  /** @returns {string[]} */
  get latecomers() { return this.state.overview.latecomers ?? []; }

  /** @param {{id?: string, from?: string, text?: string}} announcement of the server: a host's message, or a change */
  announced({ id = "", from, text }) {
    if (text) this.debrief.announce({ id, from, text });
    else this.#feed.wake();
  }

  /** @param {Overview} overview */
  #receive(overview) {
    const { call, open: wasOpen, calling: known, latecomers: waiting } = this;
    this.set({ overview });
    for (const { id, name } of overview.groups) this.#names.set(id, name);
    this.countdown.reset(overview.left_ms);
    if (this.open || !this.moderates) {
      this.set({ planner: undefined });
    } else if (overview.people) {
      const planner = this.state.planner ?? new Planner(overview.plan);
      planner.update(setPeople, overview.people);
      this.set({ planner });
    }
    if (wasOpen && !this.open) call.update(notify, t("groupsOver"), { important: true });
    const newCall = this.calling.some(({ id }) => !known.some((group) => group.id === id));
    if (newCall || this.latecomers.some((name) => !waiting.includes(name))) call.update(cue, "knock");
    this.#closeEmptyPanel();
  }

  #closeEmptyPanel() {
    if (this.#shown && !this.moderates && !this.open) this.call.update(closePanel);
  }

  /** @param {Planner} planner */
  openGroups(planner) { return this.#feed.command("/groups/open", planner.request); }

  closeGroups() { return this.#feed.command("/groups/close"); }

  closeSoon() { return this.setTimer(CLOSING_TIME); }

  /** @param {number} seconds or 0 for no timer */
  setTimer(seconds) { return this.#feed.command("/groups/timer", { seconds }); }

  /** @param {string} group its ID, or "" for the main room */
  enter(group) { return this.#feed.command("/groups/choose", { group }); }

  /**
   * Accepts a companion's invitation. The audio only starts once the user has arrived in the group.
   * @param {string} group its ID
   * @param {boolean} withAudio
   */
  async accept(group, withAudio) {
    this.useAudio(withAudio);
    try {
      await this.enter(group);
    } catch (err) {
      if (!groupOfRoom(this.call.state.room.name)) this.useAudio(false);
      throw err;
    }
  }

  /** @param {boolean} on whether a companion has audio in the groups, until they return to the main room */
  useAudio(on) { this.call.update(limitCompanion, on ? mainRoomOf(this.call.state.room.name) : ""); }

  /**
   * @param {string[]} ids of people
   * @param {string} group as for enter
   */
  async move(ids, group) {
    await Promise.all(ids.map((identity) => this.#client.post("/groups/assign", { identity, group })));
    await this.#feed.refresh();
  }

  addGroup() {
    const count = this.state.overview.groups.length;
    return this.#feed.command("/groups/add", { name: defaultName(count), number: count + 1 });
  }

  /** @param {boolean} on */
  allowReturn(on) { return this.#feed.command("/groups/return", { on }); }

  toggleHelp() { return this.#feed.command("/groups/help", { on: !this.helpAsked }); }

  async sendMessage() {
    await this.#feed.command("/groups/message", { text: this.state.draft });
    this.set({ draft: "" });
  }
}
