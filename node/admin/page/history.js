// Routes the views of the session history. The address holds all of a view's parameters, so that it can be shared.
// Views do not poll, because each query reads every node's disk and is written to the audit log.
import { draw, el } from "./dom.js";
import { meetingView } from "./meeting.js";
import { networksView, searchView } from "./search.js";
import { sessionView } from "./session.js";
import { usageView, usersView, userView } from "./users.js";
import { address, emptyState } from "./widgets.js";

/**
 * @typedef {object} View
 * @property {string} [title] replaces the route's title
 * @property {() => unknown} body returns the elements to draw
 */

const routes = new Map([
  ["sessions", { title: "Sessions", load: searchView, fields: ["identity", "room", "network", "period", "poor"] }],
  ["networks", { title: "Worst networks", load: networksView, fields: ["period"], defaults: { period: "24h" } }],
  ["meeting", { title: "Meeting", load: meetingView, fields: [], tab: "sessions" }],
  ["session", { title: "Session", load: sessionView, fields: [], tab: "sessions" }],
  ["users", { title: "Users and meetings", load: usersView, fields: ["text"] }],
  ["user", { title: "User", load: userView, fields: [], tab: "users" }],
  ["usage", { title: "Usage by month", load: usageView, fields: [] }],
]);

const $ = (id) => document.getElementById(id);
const parameters = () => Object.fromEntries(new URLSearchParams(location.hash.slice(1)));

/** Counts navigations, so that a slow response cannot replace a later view. */
let navigation = 0;

/**
 * Shows the view that the address names, or the overview.
 * @returns {boolean} whether the address names a view of the history
 */
export function followHistory() {
  const params = parameters(), route = routes.get(params.view);
  navigation++;
  $("history").hidden = !route;
  $("overview").hidden = $("overview-header").hidden = Boolean(route);
  const tab = route ? route.tab ?? params.view : "overview";
  for (const a of $("tabs").querySelectorAll("a")) a.setAttribute("aria-current", a.dataset.tab === tab ? "page" : "false");
  if (route) show(route, params);
  return Boolean(route);
}

async function show(route, params) {
  const started = navigation;
  let view = { body: () => emptyState("Loading…") };
  const redraw = () => {
    if (started !== navigation) return;
    draw($("history-title"), view.title ?? route.title);
    draw($("history-body"), view.body());
  };
  document.title = `${route.title} · maille`;
  fillForm(route.fields, { ...route.defaults, ...params });
  redraw();
  const searching = !$("search").hidden && $("search").contains(document.activeElement);
  if (!searching && document.activeElement !== $("reload")) $("history-title").focus();
  try {
    view = await route.load({ ...params, period: $("search").elements.period.value }, redraw);
  } catch (err) {
    view = { body: () => el("div", { role: "alert" }, failure(err)) };
  }
  redraw();
}

function fillForm(fields, params) {
  $("search").hidden = fields.length === 0;
  $("search").reset();
  for (const input of $("search").querySelectorAll("[name]")) {
    const value = params[input.name];
    input.disabled = input.closest("label").hidden = !fields.includes(input.name);
    if (input.type === "checkbox") input.checked = Boolean(value);
    else if (value && (!input.options || [...input.options].some((o) => o.value === value))) input.value = value;
  }
}

function failure(err) {
  if (err.status === 403) {
    return emptyState("Session history requires the admin credential",
      "Open the SSH tunnel as root, or add &token=TOKEN to this address, with the contents of admin.token in the node's data_dir.");
  }
  return err.answered ? emptyState("The query failed", err.message) : emptyState("This node is not responding", "Start it, or open the console of another node.");
}

$("reload").onclick = followHistory;
$("search").onsubmit = (event) => {
  event.preventDefault();
  const hash = address(parameters().view, Object.fromEntries(new FormData($("search"))));
  if (hash === location.hash) followHistory();
  else location.hash = hash;
};
