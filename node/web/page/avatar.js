// @ts-check
// A participant's initials, in a colour that is the same on every page.
import { initials } from "./names.js";

/** White text has a contrast of at least 5:1 on each. */
const COLOURS = ["#2f5fb3", "#0f766e", "#7c3aad", "#b4451f", "#a62c66", "#46701c", "#0b6a8f", "#85600f"];

/** @param {string} name */
export const colourOf = (name) =>
  COLOURS[[...name].reduce((hash, letter) => (hash * 31 + Number(letter.codePointAt(0))) % 65521, 0) % COLOURS.length];

/**
 * @param {HTMLElement} face
 * @param {string} name
 */
export function drawAvatar(face, name) {
  if (face.dataset.name === name) return;
  face.dataset.name = name;
  face.textContent = initials(name);
  face.style.setProperty("--avatar", colourOf(name));
}
