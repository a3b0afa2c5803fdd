// @ts-check
// The overview's sections about the mesh and its nodes. A large cluster has regions instead of the map, and only the
// nodes and links that are unhealthy or selected.
import { h } from "../../../web/page/ui/elements.js";
import { box, button } from "../../../web/page/ui/widgets.js";
import { health, links, ordered } from "../state/mesh.js";
import { needAttention, regionOf, responds } from "../state/nodes.js";
import { toggleRegion } from "../state/overview.js";
import { count, milliseconds, number, percent } from "../state/text.js";
import { crossings } from "../state/travel.js";
import { map } from "./map.js";
import { nodeTable, regionTable } from "./nodes.js";
import { table, tag } from "./widgets.js";

/** @import { Child } from "../../../web/page/ui/elements.js" */
/** @import { NodeStatus, Status } from "../client/types.js" */
/** @import { Overview } from "../state/overview.js" */

/**
 * @typedef {object} Link from state/mesh.js
 * @property {string} key
 * @property {string} a one end, and b the other
 * @property {string} b
 * @property {boolean} up
 * @property {boolean} short of bandwidth
 * @property {number} rtt
 * @property {number} loss
 * @property {Record<string, number | null>} rate in bit/s, by sender
 *
 * @typedef {{title: Child, body: Child}} Part
 * @typedef {(overview: Overview, status: Status, all: Link[]) => {mesh: Part, linkList: Part, nodeList: Part}} Parts
 */

/** The nodes that a summary lists while no region is selected. The others are found by their region. */
const NODE_LIMIT = 12;
/** The links in the list. The others are found by their node. */
const LINK_LIMIT = 50;

/**
 * @param {Overview} overview
 * @param {Status} status
 */
export function meshSections(overview, status) {
  const parts = status.summary ? summaryParts : fullParts;
  const { mesh, linkList, nodeList } = parts(overview, status, links(status, overview.state.before));
  /** @param {{target: HTMLDetailsElement}} event */
  const ontoggle = ({ target }) => overview.set({ linksOpen: target.open });
  return box("pair",
    h("section", { id: "mesh", "aria-labelledby": "mesh-title" },
      h("h2", { id: "mesh-title" }, mesh.title),
      h("div", { id: "map" }, mesh.body),
      h("details", { id: "links", open: overview.state.linksOpen, ontoggle },
        h("summary", { id: "links-title" }, linkList.title),
        h("div", { id: "link-table", class: "wide", tabindex: 0 }, linkList.body))),
    h("section", { "aria-labelledby": "nodes-title" },
      h("h2", { id: "nodes-title" }, nodeList.title),
      h("div", { id: "nodes", class: "wide" }, nodeList.body)));
}

/** @type {Parts} */
function fullParts(overview, status, all) {
  const { node: chosen, details } = overview.state;
  const choose = (/** @type {string} */ name) => overview.toggleNode(name);
  return {
    mesh: { title: "Mesh", body: map(status, all, { chosen, crossed: crossings(details), choose }) },
    linkList: { title: "Links", body: linkTable(all.filter(({ a, b }) => [null, a, b].includes(chosen))) },
    nodeList: { title: "Nodes", body: nodeTable(overview, ordered(status.nodes ?? [])) },
  };
}

/** @type {Parts} */
function summaryParts(overview, status, all) {
  const { node, region } = overview.state, nodes = ordered(status.nodes ?? []);
  const own = () => linkTable(all.filter(({ a, b }) => a === node || b === node), Infinity);
  return {
    mesh: { title: `${count(nodes.length, "node")} by region`, body: box("wide", regionTable(overview, nodes)) },
    linkList: node === null ? unhealthyLinks(status, all) : { title: `Links of ${node}`, body: own() },
    nodeList: region === null ? nodesNeedingAttention(overview, nodes) : nodesIn(overview, nodes, region),
  };
}

/** @type {(overview: Overview, nodes: NodeStatus[]) => Part} */
function nodesNeedingAttention(overview, nodes) {
  const found = needAttention(nodes), rest = found.length - NODE_LIMIT;
  return {
    title: "Nodes that need attention",
    body: [
      found.length > 0 && nodeTable(overview, found.slice(0, NODE_LIMIT)),
      h("p", {}, found.length === 0 ? "None. " : rest > 0 && `${rest} more. `, "Select a region to see all its nodes."),
    ],
  };
}

/** @type {(overview: Overview, nodes: NodeStatus[], region: string) => Part} */
const nodesIn = (overview, nodes, region) => ({
  title: [`Nodes in ${region} `, button("Close", {}, () => overview.update(toggleRegion, region))],
  body: [nodeTable(overview, nodes.filter((node) => regionOf(node) === region))],
});

/** @type {(status: Status, all: Link[]) => Part} */
function unhealthyLinks({ nodes = [], unhealthy_links: total }, all) {
  const present = new Set(ordered(nodes).filter(responds).map((/** @type {NodeStatus} */ { name }) => name));
  const listed = all.filter((l) => health(l) !== "good" && present.has(l.a) && present.has(l.b)).slice(0, LINK_LIMIT);
  const rest = number(total) - listed.length;
  return {
    title: `Links: ${total ?? "none"} unhealthy`,
    body: [
      listed.length > 0 && linkTable(listed),
      h("p", {}, rest > 0 && `${rest} more. `, "Select a node to see all its links."),
    ],
  };
}

/**
 * Links with a problem come first.
 * @param {Link[]} all
 * @param {number} limit
 */
function linkTable(all, limit = LINK_LIMIT) {
  const sorted = all.toSorted((x, y) => Number(health(x) === "good") - Number(health(y) === "good"));
  return [
    table(["Link", "State", "#RTT", "#Loss", "#Mbit/s"], sorted.slice(0, limit).map(linkRow)),
    all.length > limit && h("p", {}, `${all.length - limit} more; select a node to see its links.`),
  ];
}

/** @param {Link} link */
function linkRow(link) {
  const { key, a, b, up, short, rtt, loss, rate } = link;
  const state = !up ? "down" : short ? "congested" : health(link) === "poor" ? "lossy" : "up";
  const rates = [rate[a], rate[b]].map((bits) => (bits === null ? "–" : (bits / 1e6).toFixed(1))).join(" / ");
  return { key, cells: [`${a} – ${b}`, tag(health(link), state), milliseconds(rtt), percent(loss), rates] };
}
