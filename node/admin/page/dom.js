// Draws without ever parsing text as HTML. What is there stays there when it is drawn again, so that the keyboard
// focus and a selection survive the next answer of the node.
const svg = "http://www.w3.org/2000/svg";

/** An element to draw. Attributes that are null or false are left out; key tells it from its siblings; click is called. */
export const el = (tag, attributes, ...children) => ({ tag, ...attributes && { key: attributes.key, click: attributes.click }, attributes, children });

/** Spells out bidirectional controls, with which a name could reorder the text around it. */
const visible = (text) => String(text).replace(/\p{Bidi_Control}/gu, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);

const same = (node, want) =>
  want.tag ? node.nodeType === Node.ELEMENT_NODE && node.localName === want.tag && node.drawnKey === want.key : node.nodeType === Node.TEXT_NODE;

/** Makes the children of parent those that are wanted: elements, texts, and lists of them. */
export function draw(parent, ...children) {
  let next = parent.firstChild;
  for (const want of children.flat(Infinity)) {
    if (want === null || want === undefined || want === false) continue;
    let node = next;
    while (node && !same(node, want)) node = node.nextSibling;
    if (node) {
      while (next !== node) next = remove(next);
      next = node.nextSibling;
    } else {
      node = parent.insertBefore(create(parent, want), next);
    }
    if (want.tag) update(node, want);
    else if (node.data !== visible(want)) node.data = visible(want);
  }
  while (next) next = remove(next);
}

function remove(node) {
  const next = node.nextSibling;
  node.remove();
  return next;
}

function create(parent, want) {
  if (!want.tag) return document.createTextNode(want);
  const space = want.tag === "svg" ? svg : parent.namespaceURI;
  const node = document.createElementNS(space, want.tag);
  node.drawnKey = want.key;
  return node;
}

function update(node, { attributes, click, children }) {
  const wanted = Object.entries(attributes ?? {}).filter(([name, v]) => name !== "key" && name !== "click" && name !== "events" && v !== null && v !== undefined && v !== false);
  const names = new Set(wanted.map(([name]) => name));
  for (const { name } of [...node.attributes]) if (!names.has(name)) node.removeAttribute(name);
  for (const [name, v] of wanted) if (node.getAttribute(name) !== String(v)) node.setAttribute(name, v);
  node.onclick = click ?? null;
  // The attribute "events" maps further event types to their handlers.
  for (const type of Object.keys({ ...node.drawnEvents, ...attributes?.events })) node[`on${type}`] = attributes?.events?.[type] ?? null;
  node.drawnEvents = attributes?.events;
  draw(node, ...children);
}

/** A table: names of columns, and rows of {key, cells, ...attributes}. Columns whose name begins with # hold numbers. */
export function table(columns, rows) {
  const right = columns.map((c) => (c.startsWith("#") ? "number" : null));
  return el("table", null,
    el("thead", null, el("tr", null, columns.map((c, i) => el("th", { scope: "col", class: right[i] }, c.replace("#", ""))))),
    el("tbody", null, rows.map(({ key, cells, ...rest }) => el("tr", { key, ...rest }, cells.map((c, i) => el("td", { class: right[i] }, c))))));
}
