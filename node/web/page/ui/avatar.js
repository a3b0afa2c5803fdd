// @ts-check
// A participant's initials, in a colour that is the same on every page.
import { h, memo } from "./elements.js";

/** White text has a contrast of at least 5:1 on each. */
const COLOURS = ["#2f5fb3", "#0f766e", "#7c3aad", "#b4451f", "#a62c66", "#46701c", "#0b6a8f", "#85600f"];

/** @param {string} name */
export const colourOf = (name) =>
  COLOURS[[...name].reduce((hash, letter) => (hash * 31 + Number(letter.codePointAt(0))) % 65521, 0) % COLOURS.length];

/**
 * Returns the first letters of the first and last word, without an addition such as "(DRH)" or "- Lyon". Scripts
 * without capitals get one letter, because two in Arabic would join into a word.
 * @param {string} name
 */
export function initials(name) {
  const main = name.trim().replace(/(?!^)\p{Ps}.*?(\p{Pe}|$)|\s[-–—|/]\s.*/gu, " ");
  const letters = main.split(/\s+/).flatMap((word) => word.match(/^[^\p{L}\p{N}]*(\p{L}\p{M}*)/u)?.[1] ?? []);
  const [first = name.match(/\p{N}|\p{Extended_Pictographic}/u)?.[0] ?? "", ...others] = letters;
  const both = (first + (others.at(-1) ?? "")).toUpperCase();
  return /^(\p{Lu}\p{M}*)+$/u.test(both) ? both : first.toUpperCase();
}


/**
 * @param {"p" | "span"} tag
 * @param {string} className
 * @param {string} name
 */
export const avatar = (tag, className, name) => memo("avatar", [name], () =>
  h(tag, { class: className, "aria-hidden": true, style: { "--avatar": colourOf(name) } }, initials(name)));
