// Asks the node every 2 s, and shows what is wrong first.
import { ask } from "./api.js";
import { draw, el, table } from "./dom.js";
import { followHistory } from "./history.js";
import { condition, map, toneOf } from "./map.js";
import { health, links, ordered } from "./mesh.js";
import { BUSY, needAttention, regionOf, regionTable } from "./regions.js";
import { scores, view } from "./room.js";
import { count, duration, milliseconds, number, percent } from "./text.js";
import { crossings } from "./travel.js";
import { link, meetingLink } from "./widgets.js";

const EVERY = 2000;
/** The polling interval in a large cluster, in ms: each poll queries every node. */
const SUMMARY_INTERVAL = 5000;
/** Nodes that a summary lists while no region is selected. The others are found by their region. */
const NODE_LIMIT = 12;
/** How long after a letter the search begins, in ms. */
const TYPING = 200;
/** Links in the list at most. Others are found by their node. */
const LINKS = 50;
/** How long the outcome of a command is shown, in ms. */
const SAID = 15_000;

const $ = (id) => document.getElementById(id);
const state = { status: null, before: null, answered: 0, failure: null, room: null, shown: null, roomFailure: null, chosen: null, region: null, said: "", saidAt: 0 };

/** Moves an admin token from the address (#token=...) to this tab's storage, so that it is not shared with the address. */
function takeToken() {
  const params = new URLSearchParams(location.hash.slice(1)), token = params.get("token");
  if (token === null) return;
  sessionStorage.setItem("token", token);
  params.delete("token");
  history.replaceState(null, "", params.size > 0 ? `#${params}` : location.pathname);
}

let timer = 0, round = 0;
async function refresh() {
  clearTimeout(timer);
  const mine = ++round, room = state.room;
  if ($("overview").hidden) return;
  const query = new URLSearchParams({ find: $("find").value, summary: "1", links_of: state.chosen ?? "" });
  const [status, shown] = await Promise.allSettled([ask(`status?${query}`), room === null ? null : ask(`room?${new URLSearchParams({ room })}`)]);
  if (mine !== round) return; // a later one is on its way
  if (status.status === "fulfilled") {
    Object.assign(state, { before: state.status, status: status.value, answered: Date.now(), failure: null });
  } else {
    state.failure = status.reason;
  }
  if (room === state.room && status.status === "fulfilled") {
    state.shown = shown.value ?? null;
    state.roomFailure = shown.reason ?? null;
  }
  show();
  if (!document.hidden) timer = setTimeout(refresh, state.status?.summary ? SUMMARY_INTERVAL : EVERY);
}

const poorCalls = (problem) => problem.kind === "poor_calls";

function verdict({ status: s, failure, answered }) {
  if (failure) {
    const what = answered ? `has not responded for ${duration(Date.now() - answered)}` : "is not responding";
    return ["down", failure.answered ? `The node returned an error: ${failure.message}` : `This node ${what}. Start it, or open the console of another node.`];
  }
  if (s.closed) return ["down", "No one can join: all running nodes are drained"];
  const problems = s.problems ?? [], urgent = problems.filter((p) => p.urgent).length;
  if (urgent > 0) return ["down", `${count(urgent, "problem needs", "problems need")} immediate attention`];
  if (problems.some(poorCalls)) return ["poor", "Some calls have poor quality"];
  return problems.length > 0 ? ["poor", `${count(problems.length, "warning")}, nothing urgent`] : ["", "The cluster is healthy"];
}

function show() {
  const { status: s } = state, [tone, text] = verdict(state);
  $("verdict").className = tone;
  draw($("verdict"), text);
  document.title = `${tone === "down" ? "■ " : tone === "poor" ? "▲ " : ""}maille`;
  if (!s) return;
  const people = (s.nodes ?? []).reduce((sum, n) => sum + number(n.participants), 0);
  draw($("facts"), [
    `${count(people, "participant")} in ${count(s.rooms_total, "room")}`, s.leader ? `leader ${s.leader}` : "no leader",
    s.restart_risk ? `do not restart another node now: ${s.restart_risk}` : "nodes can be restarted, one at a time",
    `reported by ${s.self} at ${new Date(number(s.at_ms)).toLocaleTimeString([], { hourCycle: "h23" })}`,
  ].join(" · "));
  draw($("problems"), (s.problems ?? []).map((p) =>
    el("p", { key: `${p.node} ${p.text}`, class: p.urgent ? "urgent" : null }, p.node && [el("strong", null, p.node), " "], p.text,
      p.next && el("span", null, poorCalls(p) ? link("sessions", { period: "1h", poor: "1" }, "See who is affected, and why") : p.next))));
  draw($("said"), Date.now() - state.saidAt < SAID ? state.said : "");
  const all = links(s, state.before);
  if (s.summary) showSummary(s, all);
  else showMesh(s, all);
  showRooms();
  showRoom();
}

function showMesh(s, all) {
  draw($("mesh-title"), "Mesh");
  draw($("map"), map(s, all, { chosen: state.chosen, crossed: crossings(state.shown), choose }));
  draw($("nodes-title"), "Nodes");
  draw($("nodes"), nodeTable(ordered(s.nodes ?? [])));
  draw($("links-title"), "Links");
  draw($("link-table"), linkTable(all.filter((l) => [null, l.a, l.b].includes(state.chosen))));
}

/** Shows a large cluster: regions instead of the map, and only the nodes and links that are unhealthy or selected. */
function showSummary(s, all) {
  const nodes = ordered(s.nodes), { region, chosen } = state;
  draw($("mesh-title"), `${count(nodes.length, "node")} by region`);
  draw($("map"), el("div", { class: "wide" }, regionTable(nodes, region, chooseRegion)));
  if (region === null) {
    const found = needAttention(nodes), rest = found.length - NODE_LIMIT;
    draw($("nodes-title"), "Nodes that need attention");
    draw($("nodes"), found.length > 0 && nodeTable(found.slice(0, NODE_LIMIT)),
      el("p", null, found.length === 0 ? "None. " : rest > 0 && `${rest} more. `, "Select a region to see all its nodes."));
  } else {
    draw($("nodes-title"), `Nodes in ${region} `, el("button", { click: () => chooseRegion(region) }, "Close"));
    draw($("nodes"), nodeTable(nodes.filter((n) => regionOf(n) === region)));
  }
  if (chosen !== null) {
    draw($("links-title"), `Links of ${chosen}`);
    draw($("link-table"), linkTable(all.filter((l) => [l.a, l.b].includes(chosen)), Infinity));
    return;
  }
  const present = new Set(nodes.filter((n) => !n.stale && !n.silent).map((n) => n.name));
  const unhealthy = all.filter((l) => health(l) !== "good" && present.has(l.a) && present.has(l.b)).slice(0, LINKS);
  const rest = number(s.unhealthy_links) - unhealthy.length;
  draw($("links-title"), `Links: ${s.unhealthy_links ?? "none"} unhealthy`);
  draw($("link-table"), unhealthy.length > 0 && linkTable(unhealthy), el("p", null, rest > 0 && `${rest} more. `, "Select a node to see all its links."));
}

function choose(name) {
  state.chosen = state.chosen === name ? null : name;
  show();
  if (!state.status.summary) return;
  $("links").open ||= state.chosen !== null;
  refresh(); // a summary contains the healthy links of the selected node only
}

function chooseRegion(name) {
  Object.assign(state, { region: state.region === name ? null : name, chosen: null });
  show();
}

function nodeTable(nodes) {
  return table(["Node", "State", "#Participants", "#CPU", "#Mbit/s in / out", "#Uptime", "Restart", "Drain"], nodes.map((n) => {
    const there = !n.stale && !n.silent, name = condition(n);
    return {
      key: n.name, class: state.chosen === n.name ? "chosen" : null,
      cells: [
        [el("button", { class: "plain", click: () => choose(n.name), "aria-pressed": String(state.chosen === n.name) }, n.name), !n.name.startsWith(n.region ?? "") && el("small", null, ` ${n.region}`)],
        [el("span", { class: `tag ${toneOf(n)}` }, name === "draining" && !number(n.participants) ? "drained" : name), n.raft !== "none" && el("small", null, ` ${n.raft}`)],
        there ? number(n.participants) : "–",
        there ? el("span", { class: number(n.cpu) > BUSY ? "tag poor" : null }, percent(n.cpu)) : "–",
        there ? `${(number(n.bits_in) / 1e6).toFixed(1)} / ${(number(n.bits_out) / 1e6).toFixed(1)}` : "–", there ? duration(n.uptime_ms) : "–",
        !there ? "–" : n.restart_risk ? el("span", { class: "tag poor", title: n.restart_risk }, "not now") : el("span", { class: "tag good" }, "safe"),
        there && (n.state === "draining"
          ? el("button", { key: "undrain", click: () => drain(n, true) }, "Undrain")
          : el("button", { key: "drain", click: () => drain(n, false) }, "Drain…")),
      ],
    };
  }));
}

/** Links with a problem come first. */
function linkTable(all, limit = LINKS) {
  const first = [...all].sort((x, y) => (health(x) === "good") - (health(y) === "good"));
  return [table(["Link", "State", "#RTT", "#Loss", "#Mbit/s"], first.slice(0, limit).map((l) => ({
    key: l.key, cells: [
      `${l.a} – ${l.b}`, el("span", { class: `tag ${health(l)}` }, !l.up ? "down" : l.short ? "congested" : health(l) === "poor" ? "lossy" : "up"),
      milliseconds(l.rtt), percent(l.loss), [l.a, l.b].map((from) => (l.rate[from] === null ? "–" : (l.rate[from] / 1e6).toFixed(1))).join(" / "),
    ],
  }))), first.length > limit && el("p", null, `${first.length - limit} more; select a node to see its links.`)];
}

function showRooms() {
  const { rooms = [], rooms_total: all = 0, restricted } = state.status;
  if (restricted && all > 0) {
    draw($("rooms"), el("p", null, "Only root and the node's user can see rooms. Open the SSH tunnel as root, or add #token=TOKEN to this address, with the contents of admin.token in the node's data_dir."));
    return;
  }
  draw($("rooms"), rooms.length === 0
    ? el("p", null, all > 0 ? "No rooms match this search." : "There are no rooms.")
    : [table(["Room", "#Participants", "Served by"], rooms.map((r) => ({
      key: r.name, class: state.room === r.name ? "chosen" : null,
      cells: [el("button", { class: "plain", click: () => open(r.name) }, r.name), number(r.participants), servedBy(r)],
    }))), rooms.length < all && el("p", null, `${count(rooms.length, "room")} of ${all}, largest first. Search by name to find the others.`)]);
}

/** Nodes that a room's row names. The room's own view lists them all. */
const SERVING_LIMIT = 6;

function servedBy({ serving = [] }) {
  const nodes = serving.flatMap((s) => s.nodes ?? []);
  return nodes.length > SERVING_LIMIT ? `${nodes.length} nodes in ${count(serving.length, "region")}` : nodes.join(", ") || "–";
}

function showRoom() {
  $("room").hidden = state.room === null;
  if (state.room === null) return;
  draw($("room-title"), `Room ${state.room} `, el("button", { click: () => open(null) }, "Close"));
  const timeline = meetingLink({ room: state.room, room_sid: state.shown?.room?.sid }, "Quality timeline");
  draw($("room-body"), timeline, state.roomFailure ? el("p", null, state.roomFailure.message) : state.shown ? view(state.shown, why) : el("p", null, "Loading…"));
}

/** Shows a room, or none. The address names it, so that it can be sent to a colleague. */
function open(name) {
  location.hash = name === null ? "" : new URLSearchParams({ room: name });
}

async function follow() {
  takeToken();
  if (followHistory()) {
    state.room = null;
    return refresh(); // stops polling
  }
  state.room = new URLSearchParams(location.hash.slice(1)).get("room");
  const { meeting } = document.documentElement.dataset; // only where the mesh runs for a demo
  $("meeting").hidden = !meeting;
  if (meeting) $("meeting").href = `${meeting}/r/${encodeURIComponent(state.room ?? "standup")}`;
  state.shown = state.roomFailure = null;
  if (state.status) show();
  await refresh();
  if (state.room !== null) $("room-title").focus();
}

/** Opens the dialog. Without a verb for its button it only tells something. */
function talk(title, verb, act, ...body) {
  draw($("dialog-title"), title);
  draw($("dialog-body"), ...body);
  draw($("confirm"), verb ?? "");
  $("confirm").hidden = !verb;
  draw($("cancel"), verb ? "Cancel" : "Close");
  $("confirm").onclick = () => {
    $("dialog").close();
    act();
  };
  if (!$("dialog").open) $("dialog").showModal();
  $("cancel").focus(); // Enter alone changes nothing
}

function drain(n, undrain) {
  const act = async () => {
    try {
      await ask("drain", { method: "POST", headers: { "Maille-Console": "1" }, body: JSON.stringify({ node: n.name, undrain }) });
      state.said = undrain ? `${n.name} is accepting participants again.` : `${n.name} is draining. Its row shows how many participants remain.`;
    } catch (err) {
      state.said = `${n.name} was not ${undrain ? "undrained" : "drained"}: ${err.message}`;
    }
    state.saidAt = Date.now();
    refresh();
  };
  if (undrain) return act();
  const others = (state.status.nodes ?? []).filter((o) => o.name !== n.name && condition(o) === "serving");
  talk(`Drain ${n.name}?`, `Drain ${n.name}`, act,
    el("p", null, others.length === 0
      ? `No other node is accepting participants: the ${count(n.participants, "participant")} on ${n.name} will stay there, and no one will be able to join through it.`
      : `${count(n.participants, "participant")} will move to ${others.length > 3 ? "other nodes" : others.map((o) => o.name).join(" or ")}, a few at a time, without leaving their meetings. ${n.name} will not accept new participants until you undrain it.`),
    n.restart_risk && el("p", { class: "tag poor" }, `Do not stop it afterwards: ${n.restart_risk}.`));
}

/** Why a person is on a node: what each node would cost for somebody of a region now. */
async function why(person, region = person.region) {
  const who = person.name || person.identity, title = `Why ${who} is on ${person.node}`;
  try {
    const { nodes = [] } = await ask(`explain?${new URLSearchParams({ room: state.room, region })}`);
    const regions = [...new Set((state.status.nodes ?? []).map((n) => n.region).filter(Boolean))].sort();
    const best = nodes.find((n) => !n.refused);
    talk(title, null, null,
      el("p", null, best?.node === person.node
        ? `${person.node} has the lowest cost for participants from ${region}.`
        : `Right now, ${best?.node ?? "no node"} would have the lowest cost for participants from ${region}. Participants stay on the node they joined unless it drains, fails or is overloaded, or another region is much nearer.`),
      el("p", null, "From ", regions.map((r) => [el("button", { key: r, "aria-pressed": String(r === region), class: r === region ? "act" : null, click: () => why(person, r) }, r), " "])),
      scores(nodes, person.node),
      el("p", { class: "small" }, "Costs are in milliseconds of latency; penalties are expressed as equivalent latency."));
  } catch (err) {
    talk(title, null, null, el("p", null, err.message));
  }
}

$("cancel").onclick = () => $("dialog").close();
$("find").oninput = () => {
  clearTimeout(timer);
  timer = setTimeout(refresh, TYPING);
};
addEventListener("hashchange", follow);
document.addEventListener("visibilitychange", () => document.hidden || refresh());
addEventListener("keydown", (e) => {
  if (e.ctrlKey || e.altKey || e.metaKey || $("dialog").open) return;
  if (e.key === "/" && e.target.type !== "search") {
    e.preventDefault();
    $($("overview").hidden ? "identity" : "find").focus();
  } else if (e.key === "Escape" && state.room !== null) {
    open(null);
  }
});
follow();
