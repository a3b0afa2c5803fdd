// Summarises a large cluster: one row for each region, and the nodes that need attention.
import { el, table } from "./dom.js";
import { condition, toneOf } from "./map.js";
import { number, percent } from "./text.js";

/** The CPU usage, as a fraction of all cores, above which a node is marked. */
export const BUSY = 0.8;

export const regionOf = (n) => n.region ?? "unknown";

const responds = (n) => !n.stale && !n.silent;

/** The nodes that are down, not serving or busy, in that order. */
export function needAttention(nodes) {
  const rank = (n) => ["good", "poor", "down"].indexOf(toneOf(n));
  return nodes.filter((n) => rank(n) > 0 || number(n.cpu) > BUSY).sort((a, b) => rank(b) - rank(a) || number(b.cpu) - number(a.cpu));
}

/** choose is called with the name of a region. */
export function regionTable(nodes, chosen, choose) {
  const regions = new Map(nodes.map((n) => [regionOf(n), []]));
  for (const n of nodes) regions.get(regionOf(n)).push(n);
  return table(["Region", "Serving", "#Participants", "#Max CPU", "#Mbit/s out"], [...regions].map(([name, members]) => {
    const live = members.filter(responds), sum = (field) => live.reduce((all, n) => all + number(n[field]), 0);
    const cpu = Math.max(0, ...live.map((n) => number(n.cpu)));
    const tone = ["down", "poor"].find((t) => members.some((n) => toneOf(n) === t)) ?? "good";
    return {
      key: name, class: name === chosen ? "chosen" : null,
      cells: [
        el("button", { class: "plain", click: () => choose(name), "aria-pressed": String(name === chosen) }, name),
        el("span", { class: `tag ${tone}` }, { down: "■ ", poor: "▲ " }[tone], `${members.filter((n) => condition(n) === "serving").length} of ${members.length}`),
        ...live.length === 0 ? ["–", "–", "–"] : [sum("participants"), el("span", { class: cpu > BUSY ? "tag poor" : null }, percent(cpu)), Math.round(sum("bits_out") / 1e6)],
      ],
    };
  }));
}
