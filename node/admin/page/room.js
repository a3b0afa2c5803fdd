// One room: its people, and the way of each track.
import { el, table } from "./dom.js";
import { bytes, count, number, rate } from "./text.js";
import { trees } from "./travel.js";

/** Tracks that are drawn at once. A meeting of 150 people can have 300; maille room show prints all. */
const MOST = 200;

const heard = (room) => (room.loudest === undefined ? null : room.loudest === 0 ? "all audio is forwarded" : `audio of the ${room.loudest} loudest is forwarded`);

export function view(shown, why) {
  const room = shown.room ?? {}, nodes = shown.nodes ?? [];
  const people = nodes.flatMap((n) => (n.participants ?? []).map((p) => ({ ...p, node: n.node, region: n.region })));
  const tracks = trees(shown);
  return [
    el("p", null, [count(people.length, "participant"), `on ${count(nodes.length, "node")}`, heard(room), room.unrecorded && "not yet committed to the cluster state"].filter(Boolean).join(" · ")),
    (shown.unreachable ?? []).map((n) => el("p", { key: `gone ${n}`, class: "tag down" }, `${n} is not responding: its participants and tracks are not shown`)),
    el("div", { class: "wide" }, table(["Participant", "Node", "State", "#Published", "#Subscribed", "#Downlink", "Placement"], people.map((p) => ({
      key: p.sid,
      cells: [
        [p.name || p.identity, p.name && p.name !== p.identity && el("small", null, ` ${p.identity}`)],
        p.node, p.state, number(p.published), number(p.subscribed),
        [number(p.estimate_bps) > 0 ? rate(number(p.estimate_bps)) : "–", p.short && el("span", { class: "tag poor" }, " insufficient")],
        el("button", { click: () => why(p) }, "Why here?"),
      ],
    })))),
    el("h3", null, "Track routes"),
    tracks.length === 0 && el("p", null, "No tracks are published."),
    el("ul", { class: "tracks" }, tracks.slice(0, MOST).map(({ track, next }) =>
      el("li", { key: track.sid }, el("strong", null, track.identity), ` ${(track.source ?? "").replaceAll("_", " ")} `, el("small", null, (track.mime ?? "").replace(/^\w+\//, "")),
        next.length > 0 ? el("ul", null, next.map((n) => step(n, track, true))) : el("small", null, " from an unresponsive node")))),
    tracks.length > MOST && el("p", null, `${tracks.length - MOST} more; to list them all, run:  maille room show`),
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
  return el("li", { key: n.node }, first ? "" : "→ ", el("strong", null, n.node), ` ${facts.join(" · ")}`, n.next.length > 0 && el("ul", null, n.next.map((m) => step(m, track, false))));
}

const size = (track) => {
  const sum = (track.layers ?? []).reduce((all, l) => all + number(l.bytes), 0);
  return sum > 0 && `${bytes(sum)} in ${count(track.layers.length, "layer")}`;
};

/** The scores by which placement chooses, the best first. */
export const scores = (costs, node) => {
  const ms = (v) => number(v).toFixed(1);
  return el("div", { class: "wide" }, table(["Node", "Region", "#Client to node", "#To other nodes", "#Cross-region", "#New node", "#Load", "#Total"], costs.map((c) => ({
    key: c.node, class: c.node === node ? "chosen" : null,
    cells: [
      [c.node, c.node === node && " (here)"], c.region,
      ...(c.refused ? ["", "", "", "", "", `not eligible: ${c.refused}`] : [c.access, c.mesh, c.crossing, c.new, c.load, c.cost].map(ms)),
    ],
  }))));
};
