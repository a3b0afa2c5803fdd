// @ts-check
// Modal dialogs. They are mounted on their own, so that they need no place in the state of the screen behind them.
import { t } from "../i18n.js";
import { h } from "./elements.js";
import { focus, mount } from "./render.js";
import { box, button } from "./widgets.js";

/** @import { Child, Props } from "./elements.js" */

/**
 * @typedef {object} Dialog
 * @property {() => void} close
 * @property {AbortSignal} signal aborts when it has closed
 */

/**
 * Opens a dialog, which is removed when it closes. The browser then restores the focus.
 * @param {string} title
 * @param {(dialog: Dialog) => Child} view
 * @param {Props} [props]
 * @param {(text: string) => string} [escape] as for mount
 * @returns {Dialog}
 */
export function openDialog(title, view, props, escape) {
  const closed = new AbortController(), opener = document.activeElement?.id ?? "";
  /** @type {HTMLDialogElement | undefined} */
  let element;
  const dialog = { close: () => element?.close(), signal: closed.signal };
  /** @param {HTMLDialogElement} created */
  function connect(created) {
    element = created;
    created.showModal();
  }
  function onclose() {
    closed.abort();
    // The browser only returns the focus to the element that had it, which a resize can have moved to the More menu.
    if (document.activeElement === document.body) focus(opener, "more");
  }
  const own = { class: "sheet", "aria-label": title, connect, onclose };
  const options = { signal: closed.signal, escape };
  mount(document.body, () => h("dialog", { ...own, ...props }, h("h2", {}, title), view(dialog)), options);
  return dialog;
}

/** @param {string[]} sentences as for confirmed */
export const pendingList = (sentences) => sentences.length > 0
  && h("ul", { id: "pending", class: "alert pending" }, sentences.map((text) => h("li", { key: text }, text)));

/**
 * Asks before an action that cannot be undone. The focus starts on "Cancel".
 * @param {string} question
 * @param {string} consequence
 * @param {string} verb
 * @param {() => string[]} [pending] is a view: a sentence for each thing that is unfinished, and that the action would end
 * @returns {Promise<boolean>}
 */
export function confirmed(question, consequence, verb, pending = () => []) {
  let agreed = false;
  const { signal } = openDialog(question, ({ close }) => [
    h("div", { id: "consequence", class: "stack" }, h("p", {}, consequence), pendingList(pending())),
    box("row end",
      button(t("cancel"), { id: "confirm-no" }, close),
      button(verb, { id: "confirm-yes", class: "destructive" }, () => {
        agreed = true;
        close();
      })),
  ], { role: "alertdialog", "aria-describedby": "consequence" });
  return new Promise((resolve) => { signal.addEventListener("abort", () => resolve(agreed)); });
}
