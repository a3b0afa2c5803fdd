// @ts-check
// The frame of the session history's views: the title, the search form, and a query's progress or failure.
import { h } from "../../../web/page/ui/elements.js";
import { box, button, heading, select } from "../../../web/page/ui/widgets.js";
import { NodeError } from "../client/api.js";
import { setField } from "../state/history.js";
import { PERIODS } from "../state/queries.js";
import { meetingView } from "./meeting.js";
import { networksView, searchView } from "./search.js";
import { sessionView } from "./session.js";
import { usageView, userView, usersView } from "./users.js";
import { emptyState } from "./widgets.js";

/** @import { SessionHistory } from "../state/history.js" */

/**
 * @typedef {object} Content
 * @property {string} [title] replaces the route's
 * @property {import("../../../web/page/ui/elements.js").Child} body
 */

/** @type {Record<string, {label: string, id?: string, placeholder?: string}>} */
const TEXT_FIELDS = {
  text: { label: "Name, address, title or link" },
  identity: { label: "Identity", id: "identity", placeholder: "or name, or address" },
  room: { label: "Room", placeholder: "or title, or link" },
  network: { label: "Network", placeholder: "Address or prefix" },
  label: { label: "Usage label" },
};

/**
 * @param {SessionHistory} sessions
 * @param {import("../state/queries.js").Route} route
 */
export function historyView(sessions, route) {
  const { title = route.title, body } = contentOf(sessions);
  /** @param {SubmitEvent} event */
  function onsubmit(event) {
    event.preventDefault();
    if (sessions.searchAddress === location.hash) sessions.show();
    else location.hash = sessions.searchAddress;
  }
  return h("main", { id: "history" },
    box("toolbar",
      heading("h1", title, { id: "history-title" }), button("Refresh", { id: "reload" }, () => sessions.show())),
    route.fields.length > 0 &&
      h("form", { id: "search", role: "search", autocomplete: "off", spellcheck: "false", onsubmit },
        route.fields.map((name) => searchField(sessions, name)), h("button", { class: "act" }, "Search")),
    h("div", { id: "history-body" }, body));
}

/**
 * @param {SessionHistory} sessions
 * @param {string} name
 */
function searchField(sessions, name) {
  const value = sessions.state.form[name] ?? "";
  /** @param {string} changed */
  const set = (changed) => sessions.update(setField, name, changed);
  if (name === "poor") {
    return h("label", { key: name, class: "check" }, h("input", {
      name, type: "checkbox", checked: Boolean(value), onchange: (event) => set(event.target.checked ? "1" : ""),
    }), " Poor or failed only");
  }
  const { label = "Period", ...props } = TEXT_FIELDS[name] ?? {};
  return h("label", { key: name }, h("span", {}, label), name === "period"
    ? select({ name, value, onchange: (event) => set(event.target.value) }, PERIODS)
    : h("input", { name, type: "search", value, oninput: (event) => set(event.target.value), ...props }));
}

/**
 * @param {SessionHistory} sessions
 * @returns {Content}
 */
function contentOf(sessions) {
  const { result, failure, params } = sessions.state;
  if (failure) return { body: h("div", { role: "alert" }, failureText(failure)) };
  switch (result?.view) {
    case undefined: return { body: emptyState("Loading…") };
    case "sessions": return searchView(result, params);
    case "networks": return networksView(result, params);
    case "meeting": return meetingView(result, params, (order) => sessions.sort(order));
    case "session": return sessionView(result, sessions.state.cursor, (cursor) => sessions.set({ cursor }));
    case "users": return usersView(result, params);
    case "user": return userView(result);
    case "usage": return usageView(result);
  }
}

/** @param {Error} err */
function failureText(err) {
  if (!(err instanceof NodeError)) {
    return emptyState("This node is not responding", "Start it, or open the console of another node.");
  }
  if (err.status !== 403) return emptyState("The query failed", err.message);
  return emptyState("Session history requires the admin credential", "Open the SSH tunnel as root, or add " +
    "&token=TOKEN to this address, with the contents of admin.token in the node's data_dir.");
}
