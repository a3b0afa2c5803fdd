// @ts-check
// The toolbar of a passage in the transcript editor. It is one tab stop, within which the arrow keys move.
import { element } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { button } from "./widgets.js";

/** @typedef {"listen" | "split" | "merge" | "insert"} Tool */

export class PassageTools {
  root = element("div", { className: "passage-tools", role: "toolbar" });
  #buttons;

  /** @param {Record<Tool, () => void>} actions */
  constructor(actions) {
    /** @type {(tool: Tool, icon: string) => HTMLButtonElement} */
    const add = (tool, icon) => {
      const description = t(`tool_${tool}_description`);
      const appearance = { className: `${tool} plain small compact`, icon, ariaLabel: description, title: description };
      return this.root.appendChild(button(t(`tool_${tool}`), appearance, actions[tool]));
    };
    this.listen = add("listen", "play");
    this.listen.ariaPressed = "false";
    this.#buttons = [this.listen, add("split", "split"), add("merge", "merge"), add("insert", "add")];
    this.root.addEventListener("keydown", (event) => this.#move(event));
  }

  #visible() { return this.#buttons.filter(({ hidden }) => !hidden); }

  /** @param {HTMLButtonElement} stop */
  #setTabStop(stop) {
    for (const control of this.#buttons) control.tabIndex = control === stop ? 0 : -1;
  }

  /**
   * @param {string} label
   * @param {boolean} playable
   */
  describe(label, playable) {
    this.root.ariaLabel = label;
    this.listen.hidden = !playable;
    this.#setTabStop(this.#visible()[0]);
  }

  /** @param {KeyboardEvent} event */
  #move(event) {
    const visible = this.#visible(), at = visible.findIndex((control) => control === event.target);
    const to = { ArrowLeft: at - 1, ArrowRight: (at + 1) % visible.length, Home: 0, End: -1 }[event.key];
    const target = to === undefined ? undefined : visible.at(to);
    if (!target) return;
    event.preventDefault();
    this.#setTabStop(target);
    target.focus();
  }
}
