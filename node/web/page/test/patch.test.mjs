// The renderer, on a stand-in for the DOM that loses the focus as a browser does.
import assert from "node:assert/strict";
import { test } from "node:test";
import { h, memo } from "../ui/elements.js";
import { patchChildren } from "../ui/patch.js";
import { seeded } from "../../../../bench/e2e/lib/random.mjs";

class FakeNode extends EventTarget {
  children = [];
  attributes = new Map();
  style = {
    setProperty: (name, value) => (value === null ? this.removeAttribute(name) : this.setAttribute(name, value)),
  };

  constructor(ownerDocument, fields) {
    super();
    Object.assign(this, { ownerDocument }, fields);
  }

  contains(node) { return node === this || this.children.some((child) => child.contains(node)); }

  setAttribute(name, value) { this.attributes.set(name, value); }

  removeAttribute(name) { this.attributes.delete(name); }

  remove() {
    if (this.contains(this.ownerDocument.activeElement)) this.ownerDocument.activeElement = null;
    this.parent?.children.splice(this.parent.children.indexOf(this), 1);
    this.parent = undefined;
  }

  insertBefore(node, next) {
    node.remove();
    node.parent = this;
    this.children.splice(next ? this.children.indexOf(next) : this.children.length, 0, node);
  }

  toString() {
    return this.data ?? `<${[this.tag, ...[...this.attributes].sort()].join(" ")}>${this.children.join("")}</>`;
  }
}

function page() {
  const document = {
    createElementNS: (_, tag) => new FakeNode(document, { tag }),
    createTextNode: (data) => new FakeNode(document, { data }),
  };
  const root = new FakeNode(document, { tag: "main" });
  let drawn = [];
  function draw(...children) {
    const hooks = [];
    drawn = patchChildren(root, drawn, children, { hooks, handle: (handler, event) => handler?.(event) });
    hooks.forEach((hook) => hook());
    return root.children;
  }
  return { document, root, draw };
}

function randomView(random, depth = 0) {
  const keys = [..."abcdef"].filter(() => random.below(3) > 0).sort(() => random.below(3) - 1);
  const props = () => ({
    title: random.pick(["x", "y", null]), hidden: random.pick([true, false]), ...random.below(2) && { lang: "fr" },
    class: [random.pick(["a", false]), "b"], style: random.pick([{ "--a": "1" }, { "--b": "2" }, undefined]),
  });
  const children = () => (depth < 2 ? randomView(random, depth + 1) : []);
  return [
    random.pick([false, "text", 0, h("p", props())]),
    keys.map((key) => h("li", { key, "data-key": key, ...props() }, children())),
    random.pick([null, "<b>", h("p"), h("div", props())]),
  ];
}

test("any view can follow any other, and an item that stays keeps its element and the focus", () => {
  for (let seed = 1; seed <= 100; seed++) {
    const random = seeded(seed), { document, root, draw } = page();
    const items = () =>
      new Map(root.children.filter(({ tag }) => tag === "li").map((li) => [li.attributes.get("data-key"), li]));
    for (let step = 0; step < 10; step++) {
      const view = randomView(random), fresh = page(), before = items();
      const [focusedKey, focused] = random.pick([...before]) ?? [];
      document.activeElement = focused;
      draw(view);
      fresh.draw(view);
      assert.equal(String(root), String(fresh.root), `seed ${seed}`);
      for (const [key, li] of items()) assert.equal(li, before.get(key) ?? li, `seed ${seed}`);
      if (items().has(focusedKey)) assert.equal(document.activeElement, focused, `seed ${seed}`);
    }
  }
});

test("an element does not turn into its neighbour when something appears before it", () => {
  const { draw } = page();
  const view = (shown) => [shown && h("button"), Array(Number(shown)).fill(h("button")), h("button")];
  const [last] = draw(view(false));
  assert.equal(draw(view(true))[2], last);
});

test("attributes are spelled as HTML and ARIA want them, and duplicate keys lose nothing", () => {
  const { root, draw } = page();
  draw(h("p", { key: 1, hidden: true, inert: false, "aria-pressed": false, tabindex: 0 }, "", true),
    h("p", { key: 1 }));
  assert.equal(String(root), "<main><p aria-pressed,false hidden, tabindex,0></><p></></>");
  draw(h("p", { key: 1 }));
  assert.equal(String(root), "<main><p></></>");
});

test("value is enforced at every draw, and defaultValue only at the first", () => {
  const { draw } = page(), view = (text) => [h("input", { value: "a" }), h("input", { defaultValue: text })];
  const [enforced, initial] = draw(view("a"));
  enforced.value = "typed";
  draw(view("b"));
  assert.deepEqual([enforced.value, initial.defaultValue], ["a", "a"]);
});

test("an element has its latest handler, and its hooks last as long as it does", () => {
  const { draw } = page(), log = [];
  const view = (name) => h("div", {}, h("button", {
    onclick: () => log.push(name), sync: () => log.push("sync"),
    connect: (_, signal) => signal.addEventListener("abort", () => log.push("removed")),
  }));
  const [{ children: [button] }] = draw(view("first"));
  draw(view("second"));
  button.dispatchEvent(new Event("click"));
  draw();
  button.dispatchEvent(new Event("click"));
  assert.deepEqual(log, ["sync", "sync", "second", "removed"]);
});

test("a memo is only drawn for other inputs", () => {
  const { root, draw } = page();
  let draws = 0;
  for (const input of [1, 1, NaN, NaN, 2]) draw(memo("row", [input], () => h("p", {}, draws += 1)));
  assert.equal(String(root), "<main><p>3</></>");
});
