// One room: its people, and the way of each track.
import { h } from "../../../web/page/ui/elements.js";
import { namesIn } from "../state/names.js";
import { bytes, count, number, rate } from "../state/text.js";
import { trees } from "../state/travel.js";
import { aside, table } from "./widgets.js";

/** Tracks that are drawn at once. A meeting of 150 people can have 300; maille room show prints all. */
const MOST = 200;

const heard = (room) => (room.loudest === undefined ? null : room.loudest === 0 ? "all audio is forwarded" : `audio of the ${room.loudest} loudest is forwarded`);

export function view(shown, why) {
  const room = shown.room ?? {}, nodes = shown.nodes ?? [];
  const people = nodes.flatMap((n) => (n.participants ?? []).map((p) => ({ ...p, node: n.node, region: n.region })));
  const tracks = trees(shown), names = namesIn(shown);
  return [
    h("p", {}, [count(people.length, "participant"), `on ${count(nodes.length, "node")}`, heard(room), room.unrecorded && "not yet committed to the cluster state"].filter(Boolean).join(" · ")),
    (shown.unreachable ?? []).map((n) => h("p", { key: `gone ${n}`, class: "tag down" }, `${n} is not responding: its participants and tracks are not shown`)),
    h("div", { class: "wide" }, table(["Participant", "Node", "State", "#Published", "#Subscribed", "#Downlink", "DTLS", "Key exchange", "Placement"], people.map((p) => ({
      key: p.sid,
      cells: [
        [names.get(p.identity) ?? p.identity, names.has(p.identity) && aside(p.identity)],
        p.node, p.state, number(p.published), number(p.subscribed),
        [number(p.estimate_bps) > 0 ? rate(number(p.estimate_bps)) : "–", p.short && h("span", { class: "tag poor" }, " insufficient")],
        p.dtls_version ?? "–", p.key_exchange ?? "–",
        h("button", { onclick: () => why(p) }, "Why here?"),
      ],
    })))),
    h("h3", {}, "Track routes"),
    tracks.length === 0 && h("p", {}, "No tracks are published."),
    h("ul", { class: "tracks" }, tracks.slice(0, MOST).map(({ track, next }) =>
      h("li", { key: track.sid }, h("strong", {}, names.get(track.identity) ?? track.identity), names.has(track.identity) && aside(track.identity), ` ${(track.source ?? "").replaceAll("_", " ")} `, h("small", {}, (track.mime ?? "").replace(/^\w+\//, "")),
        next.length > 0 ? h("ul", {}, next.map((n) => step(n, track, true))) : h("small", {}, " from an unresponsive node")))),
    tracks.length > MOST && h("p", {}, `${tracks.length - MOST} more; to list them all, run:  maille room show`),
  ];
}

const layers = (text, kind) => {
  if (kind === "audio") return { all: "always", loud: "while it is among the loudest" }[text] ?? "not forwarded";
  return !text || text === "none" ? "no layers" : `${text.includes(",") ? "layers" : "layer"} ${text.replaceAll(",", ", ")}`;
};

function step(n, track, first) {
  const facts = [
    first ? (track.origin === n.node ? "from the publisher" : "from an unresponsive node") : layers(n.layers, track.kind),
    n.watchers > 0 && `${count(n.watchers, "subscriber")} here`, n.lost > 0 && `${n.lost} packets lost`, n.shed > 0 && `${n.shed} dropped due to limited bandwidth`,
    first && size(track),
  ].filter(Boolean);
  return h("li", { key: n.node }, first ? "" : "→ ", h("strong", {}, n.node), ` ${facts.join(" · ")}`, n.next.length > 0 && h("ul", {}, n.next.map((m) => step(m, track, false))));
}

const size = (track) => {
  const sum = (track.layers ?? []).reduce((all, l) => all + number(l.bytes), 0);
  return sum > 0 && `${bytes(sum)} in ${count(track.layers.length, "layer")}`;
};

/** The scores by which placement chooses, the best first. */
export const scores = (costs, node) => {
  const ms = (v) => number(v).toFixed(1);
  return h("div", { class: "wide" }, table(["Node", "Region", "#Client to node", "#To other nodes", "#Cross-region", "#New node", "#Load", "#Total"], costs.map((c) => ({
    key: c.node, class: c.node === node ? "chosen" : null,
    cells: [
      [c.node, c.node === node && " (here)"], c.region,
      ...(c.refused ? ["", "", "", "", "", `not eligible: ${c.refused}`] : [c.access, c.mesh, c.crossing, c.new, c.load, c.cost].map(ms)),
    ],
  }))));
};
