// @ts-check
// Buttons, fields, dialogs and messages that the screens share.
import { element, icon, setChildren } from "../../web/page/dom.js";
import { failure, t } from "../../web/page/i18n.js";
import { h } from "../../web/page/ui/elements.js";

/** In ms. */
const TOAST_DURATION = 5000;

/** @typedef {{id?: string, className?: string, icon?: string, ariaLabel?: string, title?: string}} Appearance */

/**
 * A place for errors and confirmations. Each dialog needs its own, because a modal dialog silences the live regions
 * behind it.
 */
export class Feedback {
  #timer = 0;
  #error = element("p", { className: "alert error", role: "alert" });
  #toast = element("p", { className: "toast", role: "status" });
  root = element("div", { className: "feedback" }, this.#error, this.#toast);

  /** @param {string} text stays until the next action; "" clears it */
  error(text) {
    if (this.#error.textContent === text) return;
    this.#error.textContent = text;
    if (text) this.#error.scrollIntoView({ block: "nearest" });
  }

  /** @param {string} text */
  confirm(text) {
    this.#toast.textContent = text;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#toast.replaceChildren(), TOAST_DURATION);
  }

  /**
   * Runs a control's action unless it is already running, and shows its error.
   * @param {HTMLElement} control
   * @param {() => unknown} action
   */
  async run(control, action) {
    if (control.ariaDisabled) return;
    control.ariaDisabled = "true"; // `disabled` would drop the keyboard focus
    this.error("");
    try {
      await action();
    } catch (err) {
      this.error(failure(err));
    } finally {
      control.ariaDisabled = null;
    }
  }

  /**
   * Returns a button whose action reports here.
   * @param {string} label
   * @param {Appearance} appearance
   * @param {() => unknown} action
   */
  button(label, appearance, action) {
    const control = button(label, appearance, () => { this.run(control, action); });
    return control;
  }

  /**
   * Returns a form whose submission reports here.
   * @param {(fields: Record<string, FormDataEntryValue>) => unknown} action
   * @param {Node[]} children
   */
  form(action, ...children) {
    const form = element("form", { className: "stack" }, ...children);
    form.addEventListener("submit", (event) => {
      event.preventDefault();
      this.run(event.submitter ?? form, () => action(Object.fromEntries(new FormData(form))));
    });
    return form;
  }
}

/**
 * @param {string} label
 * @param {string} [symbol]
 */
const labelled = (label, symbol) => [...(symbol ? [icon(symbol)] : []), element("span", {}, label)];

/**
 * @param {string} label
 * @param {Appearance} appearance
 * @param {() => void} [onclick] omitted for a submit button
 */
export function button(label, { icon: symbol, className = "", ...properties }, onclick) {
  return element("button", { type: onclick ? "button" : "submit", className: `button ${className}`, onclick, ...properties }, ...labelled(label, symbol));
}

/**
 * Returns a link that looks like a button.
 * @param {string} label
 * @param {Appearance} appearance
 * @param {string} href
 */
export function link(label, { icon: symbol, className = "", ...properties }, href) {
  return element("a", { href, className: `button ${className}`, ...properties }, ...labelled(label, symbol));
}

/**
 * Returns a div without the children that are switched off by a condition.
 * @param {string} className
 * @param {(Node | false | null | undefined | "")[]} children
 */
export const box = (className, ...children) => element("div", { className }, ...children.filter((child) => child instanceof Node));

/** @param {string} text */
export const hint = (text) => element("p", { className: "hint" }, text);

/**
 * Returns a heading that can take the focus.
 * @param {"h1" | "h2" | "h3"} level
 * @param {string} text
 */
export const heading = (level, text) => element(level, { tabIndex: -1 }, text);

/**
 * @param {string} label
 * @param {HTMLElement} control must have an id
 * @param {Node[]} buttons shown beside the control
 */
export const field = (label, control, ...buttons) => box("field", element("label", { htmlFor: control.id }, label), box("row", control, ...buttons));

/**
 * @param {HTMLInputElement} input a radio button or a checkbox
 * @param {string} label
 * @param {string} explanation
 */
export function choice(input, label, explanation) {
  const text = element("span", { className: "lines" }, element("strong", {}, label), element("span", { className: "hint" }, explanation));
  return element("label", { className: input.type === "radio" ? "choice" : "switch" }, input, text);
}

/**
 * Opens a modal dialog, which is removed when it closes. The browser then restores the focus.
 * @param {string} title
 * @param {Node[]} content
 */
export function openDialog(title, ...content) {
  const dialog = element("dialog", { className: "sheet", ariaLabel: title, onclose: () => dialog.remove() }, element("h2", {}, title), ...content);
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/**
 * Asks before an action that cannot be undone. The focus starts on "Cancel".
 * @param {string} question
 * @param {string} consequence
 * @param {string} verb
 * @returns {Promise<boolean>}
 */
export function confirmed(question, consequence, verb) {
  const dialog = openDialog(question, element("p", { id: "consequence" }, consequence), box("row end",
    button(t("cancel"), { id: "confirm-no" }, () => { dialog.close(); }),
    button(verb, { id: "confirm-yes", className: "destructive" }, () => { dialog.close("yes"); })));
  dialog.role = "alertdialog";
  dialog.setAttribute("aria-describedby", "consequence");
  return new Promise((resolve) => dialog.addEventListener("close", () => resolve(dialog.returnValue === "yes")));
}

/**
 * Keeps one child element per key. Children that stay are not recreated, so they keep their focus and playback.
 * @template {{root: HTMLElement}} View
 */
export class KeyedList {
  /** @type {Map<string, View>} */
  #views = new Map();

  /**
   * @param {HTMLElement} root
   * @param {HTMLElement} fallback receives the focus from a child that is removed
   */
  constructor(root, fallback) {
    this.root = root;
    this.fallback = fallback;
  }

  /**
   * @template Item
   * @param {Item[]} items
   * @param {(item: Item) => string} keyOf
   * @param {(item: Item) => View} create
   * @returns {View[]} in the order of items
   */
  update(items, keyOf, create) {
    const previous = this.#views;
    this.#views = new Map(items.map((item) => [keyOf(item), previous.get(keyOf(item)) ?? create(item)]));
    const views = [...this.#views.values()];
    setChildren(this.root, views.map((view) => view.root), this.fallback);
    return views;
  }
}

/**
 * Returns a Feedback of this file that reports to one of node/web/page/state.
 * @param {import("../../web/page/state/feedback.js").Feedback} target
 * @returns {Feedback}
 */
export const forwardTo = (target) =>
  Object.assign(new Feedback(), { error: target.error.bind(target), confirm: target.confirm.bind(target) });

/**
 * Places elements in a view.
 * @param {Node[]} nodes
 */
export const embed = (...nodes) =>
  h("div", { style: { display: "contents" }, connect: (parent) => parent.append(...nodes) });
