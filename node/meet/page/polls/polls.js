// @ts-check
// Polls and votes during a call: the panel, and the notice that leads to it.
import { tabMemory } from "../../../web/page/browser/storage.js";
import { element, keepingFocus } from "../../../web/page/dom.js";
import { t } from "../../../web/page/i18n.js";
import { showCard } from "../../../web/page/notices.js";
import { put } from "../../../web/page/tile.js";
import { Feed } from "../feed.js";
import { SidePanel, mount } from "../sidepanel.js";
import { KeyedList, box, button } from "../widgets.js";
import { Ballots } from "./ballots.js";
import { CurrentPoll } from "./current.js";
import { PollList } from "./list.js";

/** @import { Poll } from "./results.js" */

/** @typedef {{current: Poll | null, others?: Poll[]}} View the response of the route /polls */

/** In ms: how long the notice of a result stays. */
const RESULT_TIME = 30_000;

/** @param {Poll} poll */
const keyOf = ({ id, opened }) => `${id} ${opened}`;

export class Polls {
  #call;
  #panel;
  #feed;
  #ballots;
  #list;
  /** @type {import("./current.js").Actions} */
  #actions;
  /** @type {KeyedList<CurrentPoll>} */
  #current;
  #notice = element("p", { id: "poll-notice", role: "alert" });
  #show = button("", { id: "poll-show", className: "primary" }, () => this.#panel.show());
  /** @type {Poll | null} */
  #poll = null;
  /** On the clock of performance.now. */
  #resultUntil = 0;

  /**
   * @param {import("../client/api.js").MeetingClient} client
   * @param {import("../incall.js").Call} call
   */
  constructor(client, call) {
    this.#call = call;
    this.#panel = new SidePanel(call, "polls", "ballot");
    const { feedback, title, body } = this.#panel;
    /** @type {Feed<View>} */
    this.#feed = new Feed(client, call, {
      route: () => (this.#moderates && this.#panel.shown ? "/polls?all" : "/polls"),
      watching: () => this.#running && this.#panel.shown || this.#unconfirmed,
      update: (view) => this.#update(view),
    });
    this.#ballots = new Ballots((route, ballot) => client.post(route, ballot), tabMemory);
    this.#actions = {
      ballots: this.#ballots, command: this.#feed.command, feedback,
      load: ({ id }) => client.request("GET", `/polls/${id}`),
      follow: async (sending) => {
        call.draw();
        await sending;
        call.draw();
      },
    };
    this.#current = new KeyedList(box("stack"), title);
    this.#list = new PollList(client, feedback, () => this.#feed.refresh(), true);
    body.append(this.#current.root, this.#list.root);
    mount(call, "cards-extra", box("note", this.#notice, this.#show));
  }

  /** @returns {boolean} */
  get #moderates() { return Boolean(this.#call.session.self.role); }

  get #running() { return Boolean(this.#poll) && this.#poll?.state !== "closed"; }

  /** @returns {import("./ballots.js").Entry[]} */
  get #sent() { return this.#poll ? this.#ballots.of(this.#poll) : []; }

  get #unconfirmed() { return this.#sent.some(({ state }) => state === "pending"); }

  announced() { this.#feed.wake(); }

  /** @param {View} view */
  #update({ current, others = [] }) {
    const before = this.#poll, same = before && current && keyOf(before) === keyOf(current);
    // A node that is behind would bring back an earlier poll, or reopen this one.
    const earlier = this.#running && Date.parse(current?.opened ?? "") < Date.parse(before?.opened ?? "");
    if (earlier || same && !this.#running && current.state !== "closed") return;
    if (!same && current?.ballots?.some(({ cast }) => !cast)) this.#call.cue("knock");
    if (same && this.#running && current.state === "closed") this.#resultUntil = performance.now() + RESULT_TIME;
    this.#poll = current;
    this.#list.draw(others);
    if (current) this.#actions.follow(this.#ballots.settle(current));
    else this.#call.draw();
  }

  draw() {
    const poll = this.#poll, { toggle, title, shown } = this.#panel;
    toggle.hidden = !poll && !this.#moderates;
    if (shown && toggle.hidden) this.#call.aside("");
    keepingFocus(() => {
      this.#list.root.hidden = !this.#moderates;
      const [view] = this.#current.update(poll ? [poll] : [], keyOf, (first) => new CurrentPoll(first, this.#actions));
      if (poll) view.draw(poll, this.#moderates);
    }, () => title);
    if (shown) this.#resultUntil = 0;
    const [text = "", label = ""] = poll && !shown ? this.#noticeFor(poll) : [];
    showCard(this.#notice, text, this.#unconfirmed ? "wait" : "info");
    put(this.#show.lastElementChild, label);
    this.#show.hidden = !text;
    this.#feed.follow();
  }

  /**
   * @param {Poll} poll
   * @returns {string[]} a text and the label of its button, or nothing
   */
  #noticeFor({ kind, question, state, ballots = [] }) {
    const quick = kind === "quick";
    const isBlank = (/** @type {typeof ballots[0]} */ b) => !b.cast && !this.#sent.some((e) => e.number === b.number);
    if (this.#unconfirmed) return [t("voteUnconfirmed"), t("pollShow")];
    if (state === "open" && ballots.some(isBlank)) {
      return [t(quick ? "pollIsOpen" : "voteIsOpen", { question }), t(quick ? "pollAnswer" : "voteCast")];
    }
    if (state === "open" && this.#moderates) return [t("pollStillOpen", { question }), t("pollShow")];
    return performance.now() < this.#resultUntil ? [t("pollHasResult", { question }), t("pollShow")] : [];
  }
}
