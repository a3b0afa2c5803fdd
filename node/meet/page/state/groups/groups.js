// @ts-check
// Breakout groups during a call. The server moves the participants, so this only shows the groups and sends requests.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { cue, notify } from "../../../../web/page/state/notices.js";
import { closePanel } from "../../../../web/page/state/panels.js";
import { Store } from "../../../../web/page/state/store.js";
import { Feed } from "../feed.js";
import { Countdown } from "./countdown.js";
import { Planner, setPeople } from "./planner.js";

/**
 * @typedef {{id: string, name: string, help?: boolean}} Group
 * @typedef {{id: string, name: string, role: string, in: string, stays?: string}} Person the ID is empty for one who
 *   cannot be moved
 *
 * @typedef {object} Overview the response of the route /groups
 * @property {Group[]} groups empty while none are open
 * @property {string} own the ID of the user's group, or "" for the main room
 * @property {boolean} may_choose
 * @property {number} left_ms
 * @property {Person[]} [people]
 * @property {boolean} [incomplete]
 * @property {import("./layout.js").Plan} [plan]
 *
 * @typedef {object} State
 * @property {Overview} overview
 * @property {Planner | undefined} planner exists from when a host first looks at it until the groups open
 * @property {string} message the last from the hosts, or ""
 * @property {string} draft of the user's next message to all groups
 */

/** The ID of the side panel. */
export const GROUPS_PANEL = "groups";
/** In seconds: the time to finish a sentence before the groups close. */
const CLOSING_TIME = 60;

/** @param {Overview} overview */
const callingForHelp = ({ groups }) => groups.filter(({ help }) => help);

/** @extends {Store<State>} */
export class Groups extends Store {
  feedback = new Feedback();
  countdown = new Countdown(() => this.call.update(notify, t("groupsEnding"), { important: true }));
  /** @type {Feed<Overview>} */
  #feed;

  /**
   * @param {import("../../client/api.js").MeetingClient} client
   * @param {import("../../../../web/page/state/callstore.js").CallStore} call
   */
  constructor(client, call) {
    const overview = { groups: [], own: "", may_choose: false, left_ms: 0 };
    super({ overview, planner: undefined, message: "", draft: "" });
    this.call = call;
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

  /** The groups that ask for the user's help. */
  get calling() { return this.moderates ? callingForHelp(this.state.overview) : []; }

  /** @returns {Group[]} */
  get rooms() { return [{ id: "", name: t("mainRoom") }, ...this.state.overview.groups]; }

  /** @param {{from?: string, text?: string}} announcement of the server: a host's message, or else a change */
  announced({ from, text }) {
    if (!text) return this.#feed.wake();
    this.set({ message: t("groupsMessageFrom", { from, text }) });
    this.call.update(cue, "message");
  }

  /** @param {Overview} overview */
  #receive(overview) {
    const { call, open: wasOpen, calling: known } = this;
    this.set({ overview });
    this.countdown.reset(overview.left_ms);
    if (this.open || !this.moderates) {
      this.set({ planner: undefined });
    } else if (overview.people) {
      const planner = this.state.planner ?? new Planner(overview.plan);
      planner.update(setPeople, overview.people);
      this.set({ planner });
    }
    if (wasOpen && !this.open) {
      this.dismissMessage();
      call.update(notify, t("groupsOver"), { important: true });
    }
    if (this.calling.some(({ id }) => !known.some((group) => group.id === id))) call.update(cue, "knock");
    this.#closeEmptyPanel();
  }

  #closeEmptyPanel() {
    if (this.#shown && !this.moderates && !this.open) this.call.update(closePanel);
  }

  dismissMessage() { this.set({ message: "" }); }

  /** @param {Planner} planner */
  openGroups(planner) { return this.#feed.command("/groups/open", planner.request); }

  closeGroups() { return this.#feed.command("/groups/close"); }

  closeSoon() { return this.setTimer(CLOSING_TIME); }

  /** @param {number} seconds or 0 for no timer */
  setTimer(seconds) { return this.#feed.command("/groups/timer", { seconds }); }

  /** @param {string} group its ID, or "" for the main room */
  enter(group) { return this.#feed.command("/groups/choose", { group }); }

  /**
   * @param {Person} person
   * @param {string} group as for enter
   */
  move({ id }, group) { return this.#feed.command("/groups/assign", { identity: id, group }); }

  toggleHelp() { return this.#feed.command("/groups/help", { on: !this.own?.help }); }

  async sendMessage() {
    await this.#feed.command("/groups/message", { text: this.state.draft });
    this.set({ draft: "" });
  }
}
