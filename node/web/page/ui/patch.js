// @ts-check
// Changes as little of the document as it takes to match a view. Elements that stay keep their focus, selection and
// playback, and screen readers repeat no text.

/** @import { Child, Memo, Props, View } from "./elements.js" */

/**
 * @typedef {object} Drawn a node of the document, and the view that it last matched
 * @property {string | number} key
 * @property {string} tag "" for text
 * @property {any} node
 * @property {Props} props
 * @property {Drawn[]} children
 * @property {string} [text]
 * @property {unknown[]} [inputs] of a memo
 * @property {AbortController} [connection]
 *
 * @typedef {object} Pass one draw of the whole page
 * @property {(() => void)[]} hooks the calls of connect and sync, which wait until the document is complete
 * @property {(handler: ((event: Event) => unknown) | undefined, event: Event) => void} handle
 * @property {(text: string) => string} [escape] is applied to all text
 */

const SVG = "http://www.w3.org/2000/svg";
/** The user can change these, so they are compared with the element instead of the previous view. */
const PROPERTIES = new Set(["value", "checked", "muted"]);
const INITIAL_PROPERTIES = new Set(["defaultValue", "defaultChecked"]);
const NOT_ATTRIBUTES = new Set(["key", "connect", "sync", ...PROPERTIES, ...INITIAL_PROPERTIES]);

/**
 * A child without a key is identified by its position. Those that draw nothing count too, and a list counts as one, so
 * that a child does not turn into its neighbour when another one appears.
 * @param {Child[]} children
 * @param {string} path
 * @param {[string | number, View | Memo | string][]} items
 */
function flatten(children, path = "", items = []) {
  children.forEach((child, i) => {
    if (Array.isArray(child)) {
      flatten(child, `${path}${i}.`, items);
    } else if (child && typeof child === "object") {
      const view = /** @type {View | Memo} */ (child);
      const key = "tag" in view ? view.props.key ?? view.props.id : view.key;
      items.push([key === undefined ? (path ? path + i : i) : `#${key}`, view]);
    } else if (typeof child === "number" || (child && typeof child === "string")) {
      items.push([path ? path + i : i, String(child)]);
    }
  });
  return items;
}

/**
 * Makes the nodes that it has drawn in a parent match the children. It leaves the parent's other nodes alone.
 * @param {Element} parent
 * @param {Drawn[]} before
 * @param {Child[]} children
 * @param {Pass} pass
 * @returns {Drawn[]}
 */
export function patchChildren(parent, before, children, pass) {
  const items = flatten(children);
  const inOrder = items.length === before.length && items.every(([key], i) => before[i].key === key);
  const byKey = inOrder ? null : new Map(before.map((drawn) => [drawn.key, drawn]));
  const after = items.map(([key, item], i) => {
    const previous = byKey ? byKey.get(key) : before[i];
    byKey?.delete(key);
    return patch(parent, previous, key, item, pass);
  });
  if (!inOrder || after.some((drawn, i) => drawn !== before[i])) arrange(parent, before, after);
  return after;
}

/**
 * Removes, inserts and moves nodes. The one that contains the focus is never moved, because it would lose it.
 * @param {Element} parent
 * @param {Drawn[]} before
 * @param {Drawn[]} after
 */
function arrange(parent, before, after) {
  const kept = new Set(after), focused = parent.ownerDocument.activeElement;
  for (const drawn of before.filter((drawn) => !kept.has(drawn))) {
    disconnect(drawn);
    drawn.node.remove();
  }
  const standing = before.filter((drawn) => kept.has(drawn)), placed = new Set();
  let next = 0;
  for (const drawn of after) {
    while (placed.has(standing[next])) next++;
    if (drawn === standing[next]) next++;
    else if (drawn.node.contains(focused)) next = standing.indexOf(drawn) + 1;
    else parent.insertBefore(drawn.node, standing[next]?.node ?? null);
    placed.add(drawn);
  }
}

/** @param {Drawn} drawn */
function disconnect(drawn) {
  drawn.props = {}; // removing the focused element fires blur
  drawn.connection?.abort();
  drawn.children.forEach(disconnect);
}

/**
 * @param {Element} parent
 * @param {Drawn | undefined} previous
 * @param {string | number} key
 * @param {View | Memo | string} item
 * @param {Pass} pass
 * @returns {Drawn} previous, if its node still serves
 */
function patch(parent, previous, key, item, pass) {
  if (typeof item === "string") {
    if (previous?.text === item) return previous;
    const data = pass.escape?.(item) ?? item;
    if (previous?.tag !== "") {
      return { key, tag: "", text: item, node: parent.ownerDocument.createTextNode(data), props: {}, children: [] };
    }
    previous.node.data = data;
    previous.text = item;
    return previous;
  }
  const inputs = "inputs" in item ? item.inputs : undefined, known = previous?.inputs;
  if (previous && inputs && inputs.length === known?.length && inputs.every((v, i) => Object.is(v, known[i]))) {
    return previous;
  }
  const { tag, props, children } = "view" in item ? item.view() : item;
  /** @type {Drawn} */
  const drawn = previous?.tag === tag ? previous : { key, tag, node: create(parent, tag), props: {}, children: [] };
  const { node } = drawn, created = drawn !== previous;
  patchAttributes(drawn, props, pass);
  drawn.inputs = inputs;
  if (children.length || drawn.children.length) drawn.children = patchChildren(node, drawn.children, children, pass);
  // A select needs its options before its value.
  for (const name in props) {
    const applies = PROPERTIES.has(name) || (created && INITIAL_PROPERTIES.has(name));
    if (applies && props[name] !== undefined && String(node[name]) !== String(props[name])) node[name] = props[name];
  }
  const { connect, sync } = props;
  if (connect && created) {
    const { signal } = drawn.connection = new AbortController();
    pass.hooks.push(() => connect(node, signal));
  }
  if (sync) pass.hooks.push(() => sync(node));
  return drawn;
}

/**
 * @param {Element} parent
 * @param {string} tag
 */
const create = (parent, tag) => parent.ownerDocument.createElementNS(tag === "svg" ? SVG : parent.namespaceURI, tag);

/**
 * @param {Drawn} drawn
 * @param {Props} props
 * @param {Pass} pass
 */
function patchAttributes(drawn, props, { handle }) {
  const { node, props: before } = drawn;
  drawn.props = props;
  /** @param {string} name */
  const patchOne = (name) => {
    if (props[name] === before[name] || NOT_ATTRIBUTES.has(name)) return;
    if (name === "style") patchStyle(node, before.style ?? {}, props.style ?? {});
    else if (!name.startsWith("on")) setAttribute(node, name, spell(name, before[name]), spell(name, props[name]));
    else if (!before[name]) listen(drawn, name.slice(2), handle);
  };
  for (const name in props) patchOne(name);
  for (const name in before) if (!(name in props)) patchOne(name);
}

/** @type {WeakMap<Drawn, (event: Event) => void>} */
const listeners = new WeakMap();

/**
 * An element has one listener, which looks up the current handler.
 * @param {Drawn} drawn
 * @param {string} type
 * @param {Pass["handle"]} handle
 */
function listen(drawn, type, handle) {
  if (!listeners.has(drawn)) listeners.set(drawn, (event) => handle(drawn.props[`on${event.type}`], event));
  drawn.node.addEventListener(type, listeners.get(drawn)); // has no effect the second time
}

/**
 * @param {string} name
 * @param {unknown} value
 * @returns {string | null} null for an attribute that is left out
 */
function spell(name, value) {
  if (Array.isArray(value)) return value.filter(Boolean).join(" ");
  if (typeof value === "boolean" && !name.startsWith("aria-")) return value ? "" : null;
  return value === null || value === undefined ? null : String(value);
}

/**
 * @param {Element} node
 * @param {string} name
 * @param {string | null} before
 * @param {string | null} value
 */
function setAttribute(node, name, before, value) {
  if (value === before) return;
  if (value === null) node.removeAttribute(name);
  else node.setAttribute(name, value);
}

/**
 * The Content-Security-Policy forbids the attribute, but not these calls.
 * @param {HTMLElement} node
 * @param {Record<string, string | undefined>} before
 * @param {Record<string, string | undefined>} style
 */
function patchStyle(node, before, style) {
  for (const name in { ...before, ...style }) {
    if (style[name] !== before[name]) node.style.setProperty(name, style[name] ?? null);
  }
}
