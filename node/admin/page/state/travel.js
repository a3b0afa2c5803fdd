// How the tracks of a room travel: from the node of their publisher over links to others.
import { number } from "./text.js";

/** A tree for each track: {track, next: [{node, layers, next, ...}]}, beginning where it is published. */
export function trees(room) {
  const tracks = new Map();
  for (const n of room.nodes ?? []) {
    for (const t of n.tracks ?? []) {
      if (!tracks.has(t.sid)) tracks.set(t.sid, { track: t, on: new Map() });
      const entry = tracks.get(t.sid);
      entry.on.set(n.node, t);
      if (t.origin === n.node) entry.track = t;
    }
  }
  return [...tracks.values()].map(({ track, on }) => {
    const seen = new Set();
    const from = (node) => {
      seen.add(node);
      const t = on.get(node), sender = on.get(t.upstream);
      const way = sender?.crossings?.find((c) => c.peer === node && c.direction === "out");
      const arrived = t.crossings?.find((c) => c.peer === t.upstream && c.direction === "in");
      return {
        node, watchers: number(t.subscribers), layers: way?.layers ?? arrived?.layers ?? t.demand ?? "", lost: number(arrived?.lost), shed: number(way?.shed),
        next: [...on].filter(([to, other]) => other.upstream === node && !seen.has(to)).map(([to]) => from(to)),
      };
    };
    // If the node of the publisher does not answer, what it feeds are the first nodes.
    const first = [...on].filter(([node, t]) => t.origin === node || (t.upstream && !on.has(t.upstream))).map(([node]) => node);
    return { track, next: first.map(from) };
  }).sort((a, b) => (a.track.identity ?? "").localeCompare(b.track.identity ?? "") || (a.track.source ?? "").localeCompare(b.track.source ?? ""));
}

/** How many tracks of a room cross each link, by direction: "from to" -> {from, to, audio, video}. */
export function crossings(room) {
  const out = new Map();
  for (const n of room?.nodes ?? []) {
    for (const t of n.tracks ?? []) {
      for (const c of t.crossings ?? []) {
        const [from, to] = c.direction === "out" ? [n.node, c.peer] : [c.peer, n.node];
        const key = JSON.stringify([from, to]);
        const sum = out.get(key) ?? { from, to, tracks: new Map() };
        sum.tracks.set(t.sid, t.kind); // both ends tell of it
        out.set(key, sum);
      }
    }
  }
  return [...out.values()].map(({ from, to, tracks }) => {
    const kinds = [...tracks.values()];
    return { from, to, audio: kinds.filter((k) => k === "audio").length, video: kinds.filter((k) => k !== "audio").length };
  });
}
