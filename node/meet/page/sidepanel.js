// @ts-check
// Adds elements and side panels to a running call.
import { byId, element, fold, icon } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { Feedback, button, heading } from "./widgets.js";

/** @import { Call } from "./incall.js" */

/**
 * @param {Call} call
 * @param {string} slot the ID of the parent
 * @param {HTMLElement} child stays until the call ends
 */
export function mount(call, slot, child) {
  byId(slot).append(child);
  call.signal.addEventListener("abort", () => child.remove());
}

/** A panel beside the tiles, which opens from the More menu. */
export class SidePanel {
  feedback = new Feedback();
  body = element("div", { className: "scroll activity" }, this.feedback.root);
  #call;
  #id;

  /**
   * @param {Call} call
   * @param {string} id also the key of its title
   * @param {string} symbol
   */
  constructor(call, id, symbol) {
    this.#call = call;
    this.#id = id;
    this.title = Object.assign(heading("h2", t(id)), { id: `${id}-title` });
    this.toggle = button(t(id), { id: `${id}-toggle`, icon: symbol }, () => fold(byId("more-menu")));
    this.toggle.ariaExpanded = "false";
    const close = element("button", { id: `${id}-close`, type: "button", className: "icon", ariaLabel: t("close") });
    close.append(icon("close"));
    const root = element("aside", { id, hidden: true, ariaLabel: t(id) });
    root.append(element("header", {}, this.title, close), this.body);
    byId("network").after(root);
    call.signal.addEventListener("abort", () => root.remove());
    mount(call, "more-extra", this.toggle);
    call.panels.add(id, { entry: this.title.id, exit: "more" });
  }

  get shown() { return this.#call.panels.current === this.#id; }

  show() { this.#call.aside(this.#id); }

  /**
   * Returns a button for a place outside the panel. The panel opens to show its error.
   * @param {string} label
   * @param {import("./widgets.js").Appearance} appearance
   * @param {() => Promise<unknown>} action
   */
  outsideButton(label, appearance, action) {
    return this.feedback.button(label, appearance, () => action().catch((err) => {
      this.show();
      throw err;
    }));
  }
}
