// @ts-check
// Helpers that build and update elements. Strings always become text nodes, never markup.

const SVG = "http://www.w3.org/2000/svg";

/**
 * @param {string} id
 * @returns {HTMLElement}
 */
export function byId(id) {
  const found = document.getElementById(id);
  if (!found) throw new Error(`the page has no element #${id}`);
  return found;
}

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Partial<HTMLElementTagNameMap[Tag]>} properties
 * @param {...(Node | string)} children
 * @returns {HTMLElementTagNameMap[Tag]}
 */
export function element(tag, properties = {}, ...children) {
  const created = Object.assign(document.createElement(tag), properties);
  created.append(...children);
  return created;
}

/**
 * Returns a decorative icon from the sprite in index.html.
 * @param {string} name the symbol's ID without "i-"
 * @returns {SVGSVGElement}
 */
export function icon(name) {
  const svg = document.createElementNS(SVG, "svg"), use = document.createElementNS(SVG, "use");
  svg.setAttribute("aria-hidden", "true");
  use.setAttribute("href", `#i-${name}`);
  svg.append(use);
  return svg;
}

/**
 * Like replaceChildren, but does not move the child that contains the focus, because it would lose it.
 * @param {Element} parent
 * @param {Element[]} children
 * @param {HTMLElement} fallback receives the focus if that child is removed
 */
export function setChildren(parent, children, fallback) {
  const kept = new Set(children);
  for (const child of [...parent.children].filter((c) => !kept.has(c))) {
    if (child.contains(document.activeElement)) fallback.focus();
    child.remove();
  }
  let next = parent.firstElementChild;
  for (const child of children) {
    if (child === next || child.contains(document.activeElement)) next = child.nextElementSibling;
    else parent.insertBefore(child, next);
  }
}

/**
 * Closes a popover. Browsers without the Popover API always show it.
 * @param {HTMLElement} popover
 */
export function fold(popover) {
  if ("hidePopover" in popover && popover.matches(":popover-open")) popover.hidePopover();
}

/** Kept in a live region, so that a quick second announcement does not replace the first. */
const ANNOUNCEMENT_LIMIT = 3;

/**
 * Makes screen readers say a text. The regions are outside #meeting, because they skip one that appears together with its text.
 * @param {string} text
 * @param {"announcements" | "polite-announcements"} [id] the first interrupts
 * @returns {HTMLElement} the announcement
 */
export function announce(text, id = "announcements") {
  const region = byId(id), line = region.appendChild(element("p", {}, text));
  if (region.children.length > ANNOUNCEMENT_LIMIT) region.children[0].remove();
  return line;
}

/**
 * Applies a change to the page. If that leaves no visible element with the focus, the fallback receives it.
 * @param {() => void} change
 * @param {() => HTMLElement} fallback
 */
export function keepingFocus(change, fallback) {
  const hasFocus = () => document.activeElement !== document.body && document.activeElement?.getClientRects().length;
  const hadFocus = hasFocus();
  change();
  if (hadFocus && !hasFocus()) fallback().focus();
}

/**
 * Places an item of a flex container with data-queue after those that are shown, so that they do not move.
 * @param {HTMLElement} item
 * @param {boolean} shown
 */
export function queueUp(item, shown) {
  const orders = [...item.parentElement?.closest("[data-queue]")?.querySelectorAll("[style]") ?? []]
    .map((other) => Number(/** @type {HTMLElement} */ (other).style.order));
  item.style.order = shown ? item.style.order || String(Math.max(0, ...orders) + 1) : "";
}
