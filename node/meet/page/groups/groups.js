// @ts-check
// Breakout groups during a call. The server moves the participants, so this only shows the groups and sends requests.
import { keepingFocus } from "../../../web/page/dom.js";
import { t } from "../../../web/page/i18n.js";
import { Feed } from "../feed.js";
import { SidePanel } from "../sidepanel.js";
import { Board } from "./board.js";
import { Cards } from "./cards.js";
import { Planner } from "./planner.js";

/**
 * @typedef {{id: string, name: string, help?: boolean}} Group
 * @typedef {{id: string, name: string, role: string, in: string, stays?: string}} Person the ID is empty for one who
 *   cannot be moved
 *
 * @typedef {object} View the response of the route /groups
 * @property {Group[]} groups empty while none are open
 * @property {string} own the ID of the user's group, or "" for the main room
 * @property {boolean} may_choose
 * @property {number} left_ms
 * @property {Person[]} [people]
 * @property {boolean} [incomplete]
 * @property {import("./layout.js").Plan} [plan]
 */

export class Groups {
  #call;
  #panel;
  #feed;
  #cards;
  #board;
  /** @type {Planner | undefined} exists from when a host first looks at it until the groups open */
  #planner;
  /** @type {View} */
  #view = { groups: [], own: "", may_choose: false, left_ms: 0 };

  /**
   * @param {import("../client/api.js").MeetingClient} client
   * @param {import("../incall.js").Call} call
   */
  constructor(client, call) {
    this.#call = call;
    this.#panel = new SidePanel(call, "groups", "grid");
    /** @type {Feed<View>} */
    this.#feed = new Feed(client, call, {
      route: () => (this.#moderates && this.#panel.shown ? "/groups?people" : "/groups"),
      watching: () => this.#moderates && (this.open || this.#panel.shown),
      update: (view) => this.#update(view),
    });
    this.#cards = new Cards(call, this.#feed.command, this.#panel);
    this.#board = new Board(this.#feed.command, this.#panel);
    this.#panel.body.append(this.#board.root);
  }

  get open() { return this.#view.groups.length > 0; }

  /** @returns {boolean} */
  get #moderates() { return Boolean(this.#call.session.self.role); }

  /** @param {{from?: string, text?: string}} message of the server */
  announced({ from, text }) {
    if (!text) return this.#feed.wake();
    this.#cards.showMessage(t("groupsMessageFrom", { from, text }));
    this.#call.cue("message");
  }

  /** @param {View} view */
  #update(view) {
    if (this.open && !view.groups.length) {
      this.#call.notice(t("groupsOver"), true);
      this.#cards.showMessage("");
    }
    this.#view = view;
    this.#cards.setTimer(view.left_ms);
    const { body, title, feedback } = this.#panel;
    keepingFocus(() => {
      if (this.open || !this.#moderates) {
        this.#planner?.root.remove();
        this.#planner = undefined;
      } else if (view.people) {
        this.#planner ??= new Planner(this.#feed.command, feedback, view.plan);
        if (!this.#planner.root.isConnected) body.append(this.#planner.root);
        this.#planner.draw(view.people);
      }
      this.#board.root.hidden = !this.open;
      this.#board.draw(view, this.#moderates);
    }, () => title);
    this.#call.draw();
  }

  draw() {
    this.#board.root.hidden = !this.open;
    this.#panel.toggle.hidden = !this.#moderates && !(this.open && this.#view.may_choose);
    if (this.#panel.shown && !this.#moderates && !this.open) this.#call.aside("");
    this.#cards.draw(this.#view, this.#moderates);
    this.#feed.follow();
  }
}
