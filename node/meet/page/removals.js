// @ts-check
// The hosts' list of removed participants.
import { byId, element } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { KeyedList, box, heading } from "./widgets.js";

/** @import { Visitor } from "./waitingroom.js" */

export class Removals {
  #list = new KeyedList(element("ul", { id: "removed-list", role: "list" }), byId("people-search"));
  #row;
  root = box("removals stack tight", heading("h3", t("removedList")), this.#list.root);

  /**
   * @param {import("./widgets.js").Feedback} feedback
   * @param {(id: string, name: string) => Promise<void>} readmit
   */
  constructor(feedback, readmit) {
    this.#row = (/** @type {Visitor} */ visitor) => {
      const name = visitor.name || t("unnamed"), ariaLabel = t("actionOn", { action: t("readmit"), name });
      const undo = feedback.button(t("readmit"), { className: "readmit plain small", ariaLabel }, () => readmit(visitor.id, name));
      return { root: element("li", { className: "row spread" }, element("span", { className: "lines" }, name), undo) };
    };
  }

  /** @param {Visitor[]} removed */
  draw(removed) {
    this.#list.update(removed, ({ id, name }) => `${id} ${name}`, this.#row);
    this.root.hidden = removed.length === 0;
  }
}
