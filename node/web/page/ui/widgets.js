// @ts-check
// The buttons, fields and messages that the call, the meeting service and the console share.
import { h } from "./elements.js";

/** @import { Feedback } from "../state/feedback.js" */
/** @import { Child, Props } from "./elements.js" */

/** @typedef {Props & {icon?: string, class?: string}} ButtonProps */

/**
 * A decorative icon from the page's sprite.
 * @param {string} name the symbol's ID without "i-"
 * @param {Props} [props]
 */
export const icon = (name, props) => h("svg", { "aria-hidden": true, ...props }, h("use", { href: `#i-${name}` }));

/**
 * @param {string} className
 * @param {Child[]} children
 */
export const box = (className, ...children) => h("div", { class: className }, children);

/**
 * @param {string} text
 * @param {Props} [props]
 */
export const hint = (text, props) => h("p", { class: "hint", ...props }, text);

/**
 * A heading that can take the focus.
 * @param {"h1" | "h2" | "h3"} level
 * @param {string} text
 * @param {Props} [props]
 */
export const heading = (level, text, props) => h(level, { tabindex: -1, ...props }, text);

/**
 * @param {string} label
 * @param {string} [symbol]
 */
const labelled = (label, symbol) => [symbol && icon(symbol), h("span", {}, label)];

/**
 * @param {string} label
 * @param {ButtonProps} props
 * @param {(event: MouseEvent) => unknown} [onclick] omitted for a submit button
 */
export const button = (label, { icon: symbol, class: look, ...props }, onclick) =>
  h("button", { type: onclick ? "button" : "submit", class: ["button", look], onclick, ...props },
    labelled(label, symbol));

/**
 * A button of the call's toolbar or of a menu, which takes its look from there.
 * @param {string} symbol
 * @param {string} label
 * @param {Props} props
 * @param {Child[]} extra follows the label
 */
export const toolButton = (symbol, label, props, ...extra) =>
  h("button", { type: "button", ...props }, labelled(label, symbol), extra);

/**
 * A button whose label only screen readers get.
 * @param {string} symbol
 * @param {string} label
 * @param {Props} props
 */
export const iconButton = (symbol, label, props) =>
  h("button", { type: "button", class: "icon", "aria-label": label, ...props }, icon(symbol));

/**
 * A link that looks like a button.
 * @param {string} label
 * @param {ButtonProps} props
 * @param {string} href
 */
export const link = (label, { icon: symbol, class: look, ...props }, href) =>
  h("a", { href, class: ["button", look], ...props }, labelled(label, symbol));

/**
 * @param {string} label
 * @param {import("./elements.js").View} control must have an ID
 * @param {Child[]} buttons shown beside the control
 */
export const field = (label, control, ...buttons) =>
  box("field", h("label", { for: control.props.id }, label), box("row", control, buttons));

/**
 * @param {string} label
 * @param {Props} input
 * @param {Props} [props] of the label
 */
export const checkbox = (label, input, props) =>
  h("label", { class: "choice", ...props },
    h("input", { type: "checkbox", autocomplete: "off", ...input }), h("span", {}, label));

/**
 * A radio button or a switch, with an explanation.
 * @param {Props} input
 * @param {string} label
 * @param {string} explanation
 */
export const choice = (input, label, explanation) =>
  h("label", { class: input.type === "radio" ? "choice" : "switch" }, h("input", input),
    h("span", { class: "lines" }, h("strong", {}, label), h("span", { class: "hint" }, explanation)));

/**
 * @param {Props} props
 * @param {{value: string, label: string}[]} options
 */
export const select = ({ defaultValue, ...props }, options) =>
  h("select", props, options.map(({ value, label }) =>
    h("option", { key: value, value, selected: value === defaultValue }, label)));

/**
 * The place for a Feedback's error and confirmation. Both stay while they are empty, because a screen reader skips a
 * live region that appears together with its text.
 * @param {Feedback} feedback
 * @param {Props} [props]
 */
export const feedbackArea = ({ state: { error, confirmation } }, props) =>
  h("div", { class: "feedback", ...props },
    h("p", { class: "alert error", role: "alert" }, error && h("span", { key: error, connect: reveal }, error)),
    h("p", { class: "toast", role: "status" }, confirmation));

/** @param {HTMLElement} text */
const reveal = (text) => text.parentElement?.scrollIntoView({ block: "nearest" });

/**
 * A button that is inactive while its action runs, and whose error goes to the feedback. Its ID, key or accessible name
 * must be unique there.
 * @param {Feedback} feedback
 * @param {string} label
 * @param {ButtonProps} props
 * @param {() => unknown} action
 */
export function actionButton(feedback, label, props, action) {
  const name = String(props.id ?? props.key ?? props["aria-label"] ?? label);
  // The attribute "disabled" would drop the keyboard focus.
  const state = { "aria-disabled": feedback.isRunning(name) || null };
  return button(label, { ...state, ...props }, () => feedback.run(name, action));
}

/**
 * A form whose submission reports to the feedback, like an actionButton.
 * @param {Feedback} feedback
 * @param {string} name
 * @param {(fields: Record<string, FormDataEntryValue>) => unknown} action
 * @param {Child[]} children
 */
export const actionForm = (feedback, name, action, ...children) =>
  h("form", {
    class: "stack",
    onsubmit(/** @type {SubmitEvent} */ event) {
      event.preventDefault();
      const fields = Object.fromEntries(new FormData(/** @type {HTMLFormElement} */ (event.target)));
      feedback.run(name, () => action(fields));
    },
  }, children);

/**
 * The button of an actionForm, which is inactive while the submission runs.
 * @param {Feedback} feedback
 * @param {string} label
 * @param {ButtonProps & {id: string}} props the ID is the form's name
 */
export const submitButton = (feedback, label, props) =>
  button(label, { "aria-disabled": feedback.isRunning(props.id) || null, ...props });
