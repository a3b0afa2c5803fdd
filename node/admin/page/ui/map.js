// Draws the mesh as a ring of nodes and the links between them.
import { h } from "../../../web/page/ui/elements.js";
import { health, ordered, places, total } from "../state/mesh.js";
import { toneOf } from "../state/nodes.js";
import { count, milliseconds, percent, rate } from "../state/text.js";

/** Up to so many nodes there is room for the people of each, and for the figures of all links. */
const FEW = 5, TOLD = 3;
/** Half axes of the ring and what is left around it, in px before the drawing is scaled. */
const ring = (nodes) => (nodes <= FEW ? { wide: 205, high: 130, side: 68, above: 58 } : { wide: 175, high: 190, side: 160, above: 30 });

/** The characters of a name that fit beside the ring. */
const NAME_LIMIT = 14;

/** Keeps the end of a long name too, in which the nodes of one region differ. */
const shorten = (name) => (name.length <= NAME_LIMIT ? name : `${name.slice(0, NAME_LIMIT - 4)}…${name.slice(-3)}`);

const traffic = (c) => [c.video && `${c.video} video`, c.audio && `${c.audio} audio`].filter(Boolean).join(", ");

/** crossed are the links that the chosen room uses; choose is called with the name of a node. */
export function map(status, links, { chosen, crossed, choose }) {
  const nodes = ordered(status.nodes ?? []), few = nodes.length <= FEW, { wide, high, side, above } = ring(nodes.length);
  const at = places(nodes, wide, high), ys = [...at.values()].map(({ y }) => y), top = Math.min(0, ...ys) - above;
  const radius = few ? 34 : Math.max(9, 30 - nodes.length);
  const told = (link) => {
    const ways = crossed.filter((c) => at.has(c.from) && at.has(c.to) && [c.from, c.to].sort().join("\n") === [link.a, link.b].sort().join("\n"));
    if (ways.length > 0) return ways.map((c) => `→ ${c.to} ${traffic(c)}`);
    if (crossed.length > 0 && link.up) return [];
    if (!link.up) return ["no link"];
    const figures = [milliseconds(link.rtt), link.loss > 0 && `${percent(link.loss)} lost`, total(link) !== null && rate(total(link))].filter(Boolean).join(" · ");
    if (nodes.length <= TOLD || health(link) === "poor") return [figures];
    return chosen === link.a || chosen === link.b ? [few ? figures : milliseconds(link.rtt)] : [];
  };
  const drawn = links.filter((l) => at.has(l.a) && at.has(l.b));
  return h("svg", { viewBox: `${-wide - side} ${top} ${2 * (wide + side)} ${Math.max(0, ...ys) + above - top}`, class: few ? "few" : "many", role: "img", "aria-label": `${count(nodes.length, "node")} and ${count(drawn.length, "link")}; the tables contain the same information` },
    drawn.map((l) => line(l, at, crossed.some((c) => (c.from === l.a && c.to === l.b) || (c.from === l.b && c.to === l.a)), chosen)),
    nodes.map((n) => spot(n, at.get(n.name), { radius, few, chosen: chosen === n.name, choose })),
    drawn.map((l) => label(l, at, told(l), few ? null : chosen)));
}

function line(l, at, used, chosen) {
  const a = at.get(l.a), b = at.get(l.b), bits = total(l) ?? 0;
  const near = !chosen ? "" : chosen === l.a || chosen === l.b ? " near" : " far";
  return h("line", {
    key: `line ${l.key}`, class: `link ${health(l)}${used ? " used" : ""}${near}`, x1: a.x, y1: a.y, x2: b.x, y2: b.y,
    "stroke-width": (1.5 + Math.log2(1 + bits / 1e6)).toFixed(1),
  });
}

/** Figures are in the middle of a link or, where many begin at one node, near the other. */
function label(l, at, lines, from) {
  if (lines.length === 0) return null;
  const a = at.get(l.a), b = at.get(l.b), part = from === l.a ? 0.8 : from === l.b ? 0.2 : 0.5;
  const x = a.x + (b.x - a.x) * part, y = a.y + (b.y - a.y) * part;
  return h("g", { key: `label ${l.key}`, class: `figures ${health(l)}` },
    lines.map((text, i) => h("text", { x, y: y + 5 + (i - (lines.length - 1) / 2) * 17 }, text)));
}

function spot(n, { x, y, angle }, { radius, few, chosen, choose }) {
  const inside = few ? [h("text", { x, y: y - 2, class: "people" }, n.participants ?? 0), h("text", { x, y: y + 14, class: "small" }, n.participants === 1 ? "user" : "users")] : null;
  const left = Math.cos(angle) < -0.01, away = radius + 8;
  const name = few
    ? h("text", { x, y: y + (Math.sin(angle) < -0.1 ? -radius - 10 : radius + 20), class: "name" }, shorten(n.name))
    : h("text", {
      class: Math.abs(Math.cos(angle)) < 0.01 ? "name" : left ? "name end" : "name start",
      x: x + away * Math.cos(angle), y: y + away * Math.sin(angle) + 4,
    }, shorten(n.name));
  return h("g", { key: `node ${n.name}`, class: `node ${toneOf(n)}${chosen ? " chosen" : ""}`, onclick: () => choose(n.name) },
    h("title", {}, n.name), h("circle", { cx: x, cy: y, r: radius }), inside, name);
}
