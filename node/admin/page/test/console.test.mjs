// The operator's console, against a simulated node and without a document.
import assert from "node:assert/strict";
import { test } from "node:test";
import { SessionHistory, setField } from "../state/history.js";
import { health, links, total } from "../state/mesh.js";
import { needAttention } from "../state/nodes.js";
import { Overview, verdictOf } from "../state/overview.js";
import * as format from "../state/text.js";
import { crossings, trees } from "../state/travel.js";
import { stepPath } from "../ui/charts.js";
import { historyView } from "../ui/history.js";
import { regionTable } from "../ui/nodes.js";
import { scaleOf } from "../ui/timeline.js";
import { spellBidiControls } from "../ui/widgets.js";

globalThis.sessionStorage = { getItem: () => null };

/** Queues the node's responses: each is a body, a Response, an Error, or the promise of a body. Returns the URLs. */
function respond(...responses) {
  const requests = [];
  globalThis.fetch = async (url) => {
    requests.push(new URL(url, "http://localhost"));
    const response = await responses.shift();
    if (response instanceof Error) throw response;
    return response instanceof Response ? response : Response.json(response);
  };
  return requests;
}

/** Returns the texts of a view, without those of its graphics. */
function text(view) {
  if (Array.isArray(view)) return view.map(text).filter(Boolean).join("|");
  return view?.tag === "svg" ? "" : view?.tag ? text(view.children) : String(view || "");
}

test("numbers are formatted as an operator reads them", () => {
  const { bytes, count, duration, milliseconds, percent, rate } = format;
  assert.deepEqual([undefined, 9.04, 120.4].map(milliseconds), ["–", "9.0 ms", "120 ms"]);
  assert.deepEqual([0, 0.0123, 0.5].map(percent), ["0 %", "1.2 %", "50 %"]);
  assert.deepEqual([null, 0, 2.44e6, 24e6].map(rate), ["–", "0.0 Mbit/s", "2.4 Mbit/s", "24 Mbit/s"]);
  assert.deepEqual(["801000000", "1200", 7].map(bytes), ["801 MB", "1.2 kB", "7 B"]);
  assert.deepEqual([5000, "4000000", 1e8].map(duration), ["5 s", "1 h 6 min", "1 d 3 h"]);
  assert.deepEqual([count(1, "node"), count("2", "node")], ["1 node", "2 nodes"]);
});

test("a name cannot reorder the text around it", () => {
  assert.equal(spellBidiControls("ada\u202e\u061c"), "ada\\u202e\\u061c");
});

test("a link has the worse value of its two ends, and a bit rate from the second status onwards", () => {
  const status = (at, sent, loss) => ({
    at_ms: String(at),
    links: [
      { node: "paris", peer: "lyon", up: true, rtt_ms: 9, bytes_out: String(sent) },
      { node: "paris", peer: "brest", up: true, bytes_out: "5" }, { node: "paris", peer: "nice", up: true, loss },
    ],
    other_links: [
      { node: "lyon", peer: "paris", up: true, rtt_ms: 11, bytes_out: "0" }, { node: "brest", peer: "paris" },
    ],
  });
  const describe = (link) => [link.a, link.b, link.rtt, total(link), health(link)].join(" ");
  assert.deepEqual(links(status(1000, 0, 0), null).map(describe),
    ["brest paris 0  down", "lyon paris 11  good", "nice paris 0  good"]);
  assert.deepEqual(links(status(3000, 250000, 0.2), status(1000, 0, 0)).map(describe),
    ["brest paris 0 0 down", "lyon paris 11 1000000 good", "nice paris 0 0 poor"]);
});

test("a track's route starts at its publisher's node, even if that node does not respond", () => {
  const track = (node, upstream, ...crossings) => ({
    node,
    tracks: [{ sid: "TR_1", identity: "ann", kind: "video", origin: "paris", upstream, subscribers: 1, crossings }],
  });
  const out = (peer, layers) => ({ peer, direction: "out", layers });
  const into = (peer, layers) => ({ peer, direction: "in", layers });
  const paris = track("paris", "", out("lyon", "0,1"));
  const lyon = track("lyon", "paris", into("paris", "0,1"), out("lyon-2", "0"));
  const second = track("lyon-2", "lyon", into("lyon", "0")), idle = track("nice", "");
  const describe = ({ node, layers, next }) => `${node}[${layers}](${next.map(describe)})`;
  const routes = (...nodes) => trees({ nodes }).map(({ next }) => next.map(describe)).join();
  assert.equal(routes(lyon, second, idle, paris), "paris[](lyon[0,1](lyon-2[0]()))");
  assert.equal(routes(second, lyon), "lyon[0,1](lyon-2[0]())");
  assert.equal(routes(track("a", "b"), track("b", "a")), "");
  assert.deepEqual(crossings({ nodes: [paris, lyon, second] }).map(({ from, to, video }) => [from, to, video]),
    [["paris", "lyon", 1], ["lyon", "lyon-2", 1]]);
  assert.deepEqual(crossings(null), []);
});

test("a large cluster has one row for each region, and lists the nodes that need attention, worst first", () => {
  const node = (name, more) => ({
    name, region: name.split("-")[0], state: "serving", raft: "voter",
    participants: 400, cpu: 0.3, bits_out: 9e8, ...more,
  });
  const nodes = [
    node("nice-1", { cpu: 0.93 }), node("nice-2"), node("lyon-1", { state: "draining" }), node("lyon-2"),
    node("lille-1", { stale: true }), node("lille-2", { silent: true }),
  ];
  const [, body] = regionTable(new Overview(), nodes).children;
  assert.deepEqual(body.children.flat().map(text),
    ["nice|2 of 2|800|93 %|1800", "lyon|▲ 1 of 2|800|30 %|1800", "lille|■ 0 of 2|–|–|–"]);
  assert.deepEqual(needAttention(nodes).map(({ name }) => name), ["lille-1", "lille-2", "lyon-1", "nice-1"]);
});

test("the overview keeps the last status while the node fails, and says how it fails", async () => {
  const overview = new Overview(() => false), verdicts = [];
  respond(new TypeError(), { self: "paris", problems: [{ urgent: true }, {}] }, new TypeError(),
    Response.json({ error: "no quorum" }, { status: 503 }));
  for (let poll = 0; poll < 4; poll++) {
    await overview.start(null);
    verdicts.push(verdictOf(overview.state).text.replace(/ \d+ s|\. Start.*/g, ""));
  }
  assert.deepEqual(verdicts, [
    "This node is not responding", "1 problem needs immediate attention", "This node has not responded for",
    "The node returned an error: no quorum",
  ]);
  assert.equal(overview.state.status.self, "paris");
});

test("a slow response replaces neither another room nor a later view", async () => {
  let arrive;
  const slow = new Promise((resolve) => { arrive = resolve; });
  const overview = new Overview(() => false), sessions = new SessionHistory();
  respond({}, slow, slow, {}, { room: { sid: "new" } }, { csv: [] });
  const earlier = [overview.start("old"), sessions.show({ view: "session", sid: "old" })];
  await Promise.all([overview.start("new"), sessions.show({ view: "usage" })]);
  arrive({ room: { sid: "old" } });
  await Promise.all(earlier);
  assert.deepEqual([overview.state.details.room.sid, sessions.state.result.view], ["new", "usage"]);
});

test("a search takes its fields from the address, and a new one starts at the first page", async () => {
  const sessions = new SessionHistory(), requests = respond({}, {});
  await sessions.show({ view: "sessions", room: "a&b", period: "all", page: "2" });
  assert.deepEqual(JSON.parse(requests[0].searchParams.get("q")),
    { room: "a&b", since_ms: 0, poor_only: false, page_token: "2", limit: 100 });
  sessions.update(setField, "poor", "1");
  assert.equal(sessions.searchAddress, "#view=sessions&room=a%26b&period=all&poor=1");
  await sessions.show({ view: "networks", period: "soon", room: "a" });
  assert.equal(sessions.searchAddress, "#view=networks&period=24h");
});

test("a timeline has one row for each participant, the worst first, and names the gaps of every page", async () => {
  const session = (identity, node, verdict, more) =>
    ({ identity, node, verdict, totals: { sampled_ms: "5000" }, ...more });
  respond({
    sessions: [session("ada", "paris", {}), session("bob", "paris", {})],
    next_page_token: "1", coverage: { unreachable: ["brest"] },
  }, { next_page_token: "2", coverage: { disabled: ["nice"] } }, {
    sessions: [
      session("bob", "lyon", { quality: "POOR", cause: "SPEAKER_UPLINK", culprit: "ada" }),
      session("cleo", "lyon", { cause: "UDP_BLOCKED", culprit: "cleo" }, { join_failure: "no ICE", totals: {} }),
      session("dan", "lyon", {}, { totals: {} }),
    ],
  });
  const sessions = new SessionHistory();
  await sessions.show({ view: "meeting", room: "standup" });
  const shown = text(historyView(sessions, sessions.state.route));
  for (const part of [
    "history of brest cannot be read", "turned off on nice", "Participants|4|Poor or failed|2",
    "cleo|lyon|✕ Failed|No direct UDP|bob|paris, lyon|■ Poor|Speaker's uplink: ada|ada|paris|● Good|dan|lyon|○ Not rated",
  ]) assert.ok(shown.includes(part), `no "${part}" in ${shown}`);
});

test("a chart draws neither an unknown value as zero, nor a line through a time without samples", () => {
  const samples = [[5, 20], [10, 100], [15], [20, 50], [50, 50]]
    .map(([seconds, rtt]) => ({ time_ms: String(seconds * 1000), duration_ms: 5000, rtt_ms: rtt }));
  const path = (field) => stepPath(samples, (sample) => sample[field], scaleOf([{ end_ms: "50000" }]), 100);
  assert.deepEqual([path("rtt_ms"), path("link_rtt_ms")], ["M0 80H10V0H20M30 50H40M90 50H100", ""]);
});
