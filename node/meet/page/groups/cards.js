// @ts-check
// The notices above the tiles while groups are open: where the user is, a call for help, and the hosts' message.
import { element, icon } from "../../../web/page/dom.js";
import { t } from "../../../web/page/i18n.js";
import { showCard } from "../../../web/page/notices.js";
import { put } from "../../../web/page/tile.js";
import { formatDuration } from "../state/format.js";
import { mount } from "../sidepanel.js";
import { box, button } from "../widgets.js";

/** @import { Group, View } from "./groups.js" */

/** In ms before the end: when the user is warned, because screen readers do not read a timer. */
const WARNING_TIME = 60_000;
/** In ms. A shorter interval than the timer's unit keeps it from skipping a second. */
const TICK_INTERVAL = 250;

export class Cards {
  #call;
  #place = element("p", { id: "groups-place", role: "status" });
  #timer = element("span", { id: "groups-timer", role: "timer" });
  #help = element("p", { id: "groups-help", role: "status" });
  #message = element("p", { id: "groups-message", role: "alert" });
  #ask;
  #list;
  #visit;
  /** @type {Group | undefined} */
  #own;
  /** @type {Group[]} */
  #calling = [];
  /** On the clock of performance.now, or 0 without a timer. */
  #endsAt = 0;
  #warned = false;

  /**
   * @param {import("../incall.js").Call} call
   * @param {import("../incall.js").Command} command
   * @param {import("../sidepanel.js").SidePanel} panel
   */
  constructor(call, command, panel) {
    this.#call = call;
    this.#ask = panel.outsideButton("", { id: "groups-ask" }, () => command("/groups/help", { on: !this.#own?.help }));
    this.#list = button(t("groups"), { id: "groups-list" }, () => panel.show());
    this.#visit = panel.outsideButton(t("groupsEnter"), { id: "groups-visit", className: "primary" },
      () => command("/groups/choose", { group: this.#calling[0].id }));
    this.dismiss = element("button", { type: "button", className: "icon", ariaLabel: t("dismiss"), hidden: true });
    this.dismiss.append(icon("close"));
    this.dismiss.onclick = () => {
      this.showMessage("");
      document.getElementById("grid")?.focus();
    };
    mount(call, "cards-extra", box("note", this.#place, this.#timer, this.#ask, this.#list));
    mount(call, "cards-extra", box("note", this.#help, this.#visit));
    mount(call, "cards-extra", box("note", this.#message, this.dismiss));
    const ticker = setInterval(() => this.#tick(), TICK_INTERVAL);
    call.signal.addEventListener("abort", () => clearInterval(ticker));
  }

  /** @param {string} text */
  showMessage(text) {
    showCard(this.#message, text, "info");
    this.dismiss.hidden = !text;
  }

  /** @param {number} ms that are left, or 0 without a timer */
  setTimer(ms) {
    this.#endsAt = ms && performance.now() + ms;
    if (!ms || ms > WARNING_TIME) this.#warned = false;
    this.#tick();
  }

  #tick() {
    const left = Math.max(0, this.#endsAt - performance.now());
    put(this.#timer, this.#endsAt ? formatDuration(Math.ceil(left / 1000)) : "");
    if (!left || left > WARNING_TIME || this.#warned) return;
    this.#warned = true;
    this.#call.notice(t("groupsEnding"), true);
  }

  /**
   * @param {View} view
   * @param {boolean} moderates
   */
  draw({ groups, own, may_choose: mayChoose }, moderates) {
    this.#own = groups.find(({ id }) => id === own);
    const waiting = t(moderates ? "groupsInMainRoom" : mayChoose ? "groupsChooseOne" : "groupsUnassigned");
    const place = this.#own ? t("groupsYouAreIn", { name: this.#own.name }) : waiting;
    showCard(this.#place, groups.length ? place : "", "info");
    this.#ask.hidden = !this.#own || moderates;
    put(this.#ask.lastElementChild, t(this.#own?.help ? "groupsCancelHelp" : "groupsAskHelp"));
    this.#list.hidden = !groups.length || !mayChoose;

    const calling = moderates ? groups.filter(({ help }) => help) : [];
    if (calling.some(({ id }) => !this.#calling.some((known) => known.id === id))) this.#call.cue("knock");
    this.#calling = calling;
    const names = calling.map(({ name }) => name).join(", ");
    showCard(this.#help, names && t("groupsHelpFor", { names }), "wait");
    this.#visit.hidden = !names;
    this.#visit.ariaLabel = t("actionOn", { action: t("groupsEnter"), name: calling[0]?.name });
  }
}
