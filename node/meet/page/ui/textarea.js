// @ts-check
// A text field of the editors, which grows with its text.
import { h } from "../../../web/page/ui/elements.js";

/**
 * The rows are for browsers that cannot size it by its content.
 * @param {string} value
 * @param {(value: string) => void} change
 * @param {import("../../../web/page/ui/elements.js").Props} props
 */
export const textArea = (value, change, props) => h("textarea", {
  value, dir: "auto", rows: Math.min(12, 1 + Math.floor(value.length / 70)),
  oninput: (event) => change(event.target.value), ...props,
});
