// @ts-check
// The hosts' view of the waiting room.
import { element, keepingFocus } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { showCard } from "../../web/page/notices.js";
import { put } from "../../web/page/tile.js";
import { KeyedList, box, button, heading, hint } from "./widgets.js";

/** @typedef {"guest" | "user" | "phone"} Role */
/** @typedef {{id: string, name: string, role: Role, external?: boolean, held?: boolean}} Visitor */

/** @param {Visitor} visitor */
const labelOf = ({ role, external, held }) => `visitor_${held ? "held" : external ? "external" : role}`;

export class WaitingRoom {
  #command;
  #feedback;
  #chime;
  #open;
  #bulk;
  /** @type {Visitor[]} */
  #visitors = [];
  #title = heading("h3", "");
  #announcement = element("p", { role: "status" });
  /** @type {Visitor | undefined} the one whom the notice names */
  #named;
  #admit;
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
    this.#open = button(t("waitingList"), { id: "waiting-open", className: "small" }, () => {
      reveal();
      this.#title.focus();
    });
    this.#admit = button(t("admit"), { id: "waiting-admit", className: "primary small" }, () => {
      const ids = this.#named ? [this.#named.id] : [];
      feedback.run(this.#admit, () => command("/admit", { ids }).catch((err) => {
        reveal(); // the error appears in the panel
        throw err;
      }));
    });
    // "All" means those on screen, not somebody who has arrived since the last poll, or who was sent out on purpose.
    const all = () => ({ ids: this.#visitors.filter(({ held }) => !held).map(({ id }) => id) });
    this.#bulk = box("row fill",
      feedback.button(t("admitAll"), { id: "admit-all", className: "small" }, () => command("/admit", all())),
      feedback.button(t("refuseAll"), { id: "refuse-all", className: "small" }, () => command("/refuse", all())));
    this.root = box("waiting-room stack tight", this.#title, this.#bulk, this.#list.root);
    /** Draws attention to the waiting room while the panel is closed. */
    this.alert = box("note", this.#announcement, this.#admit, this.#open);
  }

  /** @param {Visitor[]} visitors */
  draw(visitors) {
    const n = visitors.length;
    const known = new Set(this.#visitors.map(({ id }) => id));
    if (visitors.some(({ id, held }) => !held && !known.has(id))) this.#chime();
    this.#visitors = visitors;
    this.root.hidden = this.#open.hidden = n === 0;
    put(this.#title, t("waitingRoomCount", { n }));
    // Somebody who was sent out on purpose is only brought back from the list.
    this.#named = visitors.find(({ held }) => !held);
    const { name = "" } = this.#named ?? {}, who = this.#named && `${name} (${t(labelOf(this.#named))})`;
    const text = who ? t(n > 1 ? "namedAndOthersWaiting" : "oneWaiting", { name: who, n: n - 1 })
      : t("waitingRoomCount", { n });
    showCard(this.#announcement, n ? text : "", "info");
    this.#admit.hidden = !this.#named;
    this.#admit.dataset.subject = this.#named?.id ?? ""; // see clickguard.js
    this.#admit.ariaLabel = t("actionOn", { action: t("admit"), name });
    keepingFocus(() => { this.#bulk.hidden = visitors.filter(({ held }) => !held).length < 2; }, () => this.#title);
    this.#list.update(visitors, ({ id, name, held }) => `${id} ${name} ${held}`,
      (visitor) => ({ root: this.#row(visitor) }));
  }

  /** @param {Visitor} visitor */
  #row(visitor) {
    const { id, name, held } = visitor;
    /** @type {(verb: string, label: string, style: string) => HTMLElement} */
    const decision = (verb, label, style) => this.#feedback.button(t(label),
      { className: `${verb} ${style} small`, ariaLabel: t("actionOn", { action: t(label), name }) },
      () => this.#command(`/${verb}`, { ids: [id] }));
    return element("li", { className: "row spread" },
      box("lines", element("strong", {}, name), hint(t(labelOf(visitor)))),
      box("row", decision("admit", held ? "bringBack" : "admit", "primary"),
        decision("refuse", held ? "remove" : "refuse", "plain")));
  }
}
