// The operator's console, against a simulated node and without a document.
import assert from "node:assert/strict";
import { test } from "node:test";
import { linearValues, overTime } from "../../../web/page/ui/chartscales.js";
import { SessionHistory, setField } from "../state/history.js";
import { health, links, total } from "../state/mesh.js";
import { needAttention } from "../state/nodes.js";
import { Overview, verdictOf } from "../state/overview.js";
import * as format from "../state/text.js";
import { crossings, trees } from "../state/travel.js";
import { historyView } from "../ui/history.js";
import { regionTable } from "../ui/nodes.js";
import { consolePage } from "../ui/page.js";
import { scaleOf } from "../ui/timeline.js";
import { spellBidiControls } from "../ui/widgets.js";

globalThis.sessionStorage = { getItem: () => null };

/** What the node answers for the trends, outside the queue of responses. */
let trends = () => ({});

/** Queues the node's responses: each is a body, a Response, an Error, or the promise of a body. Returns the URLs. */
function respond(...responses) {
  const requests = [];
  globalThis.fetch = async (url) => {
    if (url.startsWith("/console/trends")) return Response.json(trends());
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
  const path = (field) => overTime().path(samples, (sample) => sample[field], scaleOf([{ end_ms: "50000" }]), linearValues(100, 2));
  assert.deepEqual([path("rtt_ms"), path("link_rtt_ms")], ["M0 80H10V0H20M30 50H40M90 50H100", ""]);
});

/** Returns the texts of the whole console. */
const page = (overview, features = ["history", "meetings"], sessions = new SessionHistory()) =>
  text(consolePage(overview, sessions, { features }));

const includes = (shown, ...parts) => parts.forEach((part) => assert.ok(shown.includes(part), `no "${part}" in ${shown}`));

/** Returns an overview after its first poll, and the trends that come with it. */
async function overviewOf(status, room = null, details = {}) {
  const overview = new Overview(() => false);
  respond(status, details);
  await overview.start(room);
  await new Promise((resolve) => { setTimeout(resolve); });
  return overview;
}

test("the tabs of features that are off are hidden, unless a link has opened one", async () => {
  const overview = await overviewOf({}, "standup", { room: { sid: "RM_1" } }), sessions = new SessionHistory();
  includes(page(overview), "maille|Overview|Sessions|Networks|Users|Usage|", "Quality timeline");
  includes(page(overview, ["history"]), "maille|Overview|Sessions|Networks|Usage|");
  includes(page(overview, []), "maille|Overview|Usage|");
  assert.ok(!page(overview, []).includes("Quality timeline"));
  await sessions.show({ view: "users" });
  includes(page(overview, [], sessions), "maille|Overview|Users|Usage|");
});

test("the overview shows titles and names, each with its ID", async () => {
  const room = { name: "meet-1", title: "Budget", sid: "RM_1" };
  const tracks = [{ sid: "TR_1", identity: "u-7", source: "camera", origin: "paris" }];
  const nodes = [{ node: "paris", participants: [{ identity: "u-7", name: "Ada" }], tracks }];
  const shown = page(await overviewOf({ rooms: [room, { name: "standup" }] }, room.name, { room, nodes }));
  includes(shown, "Served by|Budget| meet-1|", "|standup|", "Budget| meet-1| |Close", "Ada| u-7|paris", "Ada| u-7| camera");
});

test("the history names users, and those who are still in their room", async () => {
  const session = (identity, more) => ({ sid: identity, identity, room: "meet-1", room_sid: "RM_1", title: "Budget", ...more });
  const blamed = { quality: "POOR", cause: "SPEAKER_UPLINK", culprit: "g-1", text: "Degraded media from g-1." };
  const all = [session("u-7", { user_name: "Ada", verdict: blamed }), session("g-1", { live: true }), session("g-2")];
  const room = { room: { sid: "RM_1" }, nodes: [{ participants: [{ identity: "g-1", name: "$& Bob" }] }] };
  const sessions = new SessionHistory();
  const shown = async (params, ...responses) => {
    respond(...responses);
    await sessions.show(params);
    return text(historyView(sessions, sessions.state.route));
  };
  const meeting = { view: "meeting", room: "meet-1" };
  includes(await shown(meeting, { sessions: all }, room),
    "Budget|Refresh", "Room meet-1", "Ada|■ Poor|Speaker's uplink: $& Bob (g-1)|$& Bob|○ Not rated|g-2");
  includes(await shown({ view: "sessions" }, { sessions: all }, room), "Degraded media from $& Bob (g-1).|$& Bob|Budget");
  includes(await shown({ view: "session" }, { session: all[1] }, room), "$& Bob in Budget", "Identity|g-1|Room|meet-1");
  includes(await shown(meeting, { sessions: all }, { ...room, room: { sid: "RM_2" } }), "|g-1|○ Not rated");
  includes(await shown(meeting, { sessions: all }, new TypeError()), "|g-1|○ Not rated");
});

test("a crash is called a crash in every view, and no view shows a code", async () => {
  const session = {
    sid: "PA_1", identity: "ada", room: "standup", leave_reason: "STATE_MISMATCH",
    ending: { text: "The client crashed.", crash: true },
    events: [{ time_ms: "1", name: "resume", detail: "RR_UNKNOWN", text: "Reconnected" }],
  };
  for (const view of ["sessions", "meeting", "session"]) {
    const sessions = new SessionHistory();
    respond({ session, sessions: [session] });
    await sessions.show({ view, room: "standup" });
    const shown = text(historyView(sessions, sessions.state.route));
    includes(shown, "The client crashed.");
    assert.doesNotMatch(shown, /[A-Z]_[A-Z]/);
  }
});

test("the trends come with the first poll, then every 30 s, and their cursor stays at its time", async (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: 1e6 });
  let requests = 0;
  const sample = (n, participants, more) => ({ time_ms: String(n * 30_000), duration_ms: 30_000, load: { participants }, ...more });
  const load = { participants: 20_000, rooms: 3, bits_out: 48.2e9, bits_in: 2.5e6, mean_cpu: 0.4, max_cpu: 0.93 };
  const samples = [sample(1, 5, { refused_joins: 2 }), sample(2, 6, { unconnected_joins: 1 }), sample(3, 0, { load })];
  trends = () => ({ samples: samples.slice(requests++), unreachable: ["lyon"] });
  t.after(() => { trends = () => ({}); });
  const overview = await overviewOf({});
  includes(page(overview), "Connected |20,000", "Open |3", "Out |48.2 Gbit/s|In |2.5 Mbit/s", "Mean |40 %|Busiest node |93 %",
    "3 in all", "failed joins of 1 node");
  overview.set({ trendTime: 30_000 });
  for (const [ms, want] of [[29_000, 1], [1000, 2]]) {
    t.mock.timers.tick(ms);
    respond({});
    await overview.refresh();
    await new Promise((resolve) => { setTimeout(resolve); });
    assert.equal(requests, want);
    includes(page(overview), "Connected |6|", "No media |1");
  }
});

test("during a switch, the overview counts the rooms on each side", async () => {
  const cutover = { rule: { share: 50, scopes: ["meet"] }, maille_rooms: 7, livekit_rooms: 9, livekit_answers: true };
  includes(page(await overviewOf({ cutover: { ...cutover, waiting_for: ["9 rooms to end"] } })),
    "Rooms on maille|7|Rooms on LiveKit|9|New rooms for maille|50 %| and scope meet|Keep LiveKit running. The switch waits for 9 rooms to end.");
  includes(page(await overviewOf({ cutover: { can_turn_off: true, split_rooms: 1 } })),
    "not responding|Rooms on both sides|1", "LiveKit can be turned off.");
  assert.ok(!page(await overviewOf({})).includes("LiveKit"));
});
