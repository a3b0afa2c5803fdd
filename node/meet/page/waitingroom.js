// @ts-check
// The hosts' view of the waiting room.
import { element } from "/assets/dom.js";
import { t } from "/assets/i18n.js";
import { put } from "/assets/tile.js";
import { KeyedList, box, button, heading, hint, keepingFocus } from "./widgets.js";

/** @typedef {"guest" | "user" | "phone"} Role */
/** @typedef {{id: string, name: string, role: Role, external?: boolean, held?: boolean}} Visitor */

export class WaitingRoom {
  #command;
  #feedback;
  #chime;
  #open;
  #bulk;
  /** @type {Visitor[]} */
  #visitors = [];
  #title = heading("h3", "");
  #announcement = element("span", { className: "quiet", role: "status" });
  #list = new KeyedList(element("ul", { id: "waiting-list", role: "list" }), this.#title);

  /**
   * @param {import("./incall.js").Command} command
   * @param {import("./widgets.js").Feedback} feedback
   * @param {() => void} reveal opens the panel that contains root
   * @param {() => void} chime
   */
  constructor(command, feedback, reveal, chime) {
    this.#chime = chime;
    this.#command = command;
    this.#feedback = feedback;
    this.#open = button("", { id: "waiting-open", className: "small", icon: "clock" }, () => {
      reveal();
      this.#title.focus();
    });
    // "All" means those on screen, not somebody who has arrived since the last poll, or who was sent out on purpose.
    const all = () => ({ ids: this.#visitors.filter(({ held }) => !held).map(({ id }) => id) });
    this.#bulk = box("row fill",
      feedback.button(t("admitAll"), { id: "admit-all", className: "small" }, () => command("/admit", all())),
      feedback.button(t("refuseAll"), { id: "refuse-all", className: "small" }, () => command("/refuse", all())));
    this.root = box("waiting-room stack tight", this.#title, this.#bulk, this.#list.root);
    /** Draws attention to the waiting room while the panel is closed. */
    this.alert = box("waiting-alert", this.#open, this.#announcement);
  }

  /** @param {Visitor[]} visitors */
  draw(visitors) {
    const n = visitors.length;
    const known = new Set(this.#visitors.map(({ id }) => id));
    if (visitors.some(({ id, held }) => !held && !known.has(id))) this.#chime();
    this.#visitors = visitors;
    this.root.hidden = this.#open.hidden = n === 0;
    put(this.#title, t("waitingRoomCount", { n }));
    put(this.#open.lastElementChild, t("waitingCount", { n }));
    put(this.#announcement, n > 1 ? t("severalWaiting", { n }) : n ? t("oneWaiting", { name: visitors[0].name }) : "");
    keepingFocus(() => { this.#bulk.hidden = visitors.filter(({ held }) => !held).length < 2; }, () => this.#title);
    this.#list.update(visitors, ({ id, name, held }) => `${id} ${name} ${held}`,
      (visitor) => ({ root: this.#row(visitor) }));
  }

  /** @param {Visitor} visitor */
  #row({ id, name, role, external, held }) {
    /** @type {(verb: string, label: string, style: string) => HTMLElement} */
    const decision = (verb, label, style) => this.#feedback.button(t(label),
      { className: `${verb} ${style} small`, ariaLabel: t("actionOn", { action: t(label), name }) },
      () => this.#command(`/${verb}`, { ids: [id] }));
    return element("li", { className: "row spread" },
      box("lines", element("strong", {}, name), hint(t(`visitor_${held ? "held" : external ? "external" : role}`))),
      box("row", decision("admit", held ? "bringBack" : "admit", "primary"),
        decision("refuse", held ? "remove" : "refuse", "plain")));
  }
}
