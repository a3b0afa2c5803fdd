// @ts-check
// Starts the console, and shows the view that the address names.
import { draw, focus, mount } from "../../web/page/ui/render.js";
import { rememberToken } from "./client/api.js";
import { addressOf, paramsOf } from "./state/address.js";
import { SessionHistory } from "./state/history.js";
import { Overview } from "./state/overview.js";
import { consolePage } from "./ui/page.js";
import { openRoom } from "./ui/rooms.js";
import { spellBidiControls } from "./ui/widgets.js";

const overview = new Overview(() => !document.hidden), sessions = new SessionHistory();

/** Returns the parameters of the address. An admin token is moved out of it, so that it is not shared with it. */
function takeParams() {
  const { token, ...params } = paramsOf(location.hash);
  if (token === undefined) return params;
  rememberToken(token);
  history.replaceState(null, "", Object.keys(params).length > 0 ? addressOf(params) : location.pathname);
  return params;
}

async function followAddress() {
  const params = takeParams();
  sessions.show(params);
  if (sessions.state.route) {
    overview.stop();
    draw();
    if (!document.activeElement?.closest("#search, #reload")) focus("history-title");
    return;
  }
  await overview.start(params.room ?? null);
  focus("room-title");
}

/** @param {KeyboardEvent} event */
function handleShortcut(event) {
  const target = /** @type {Element} */ (event.target);
  if (event.ctrlKey || event.altKey || event.metaKey || document.querySelector("dialog[open]")) return;
  if (event.key === "/" && !target.matches("[type=search]")) {
    event.preventDefault();
    focus("identity", "find");
  } else if (event.key === "Escape" && overview.state.room !== null) {
    openRoom(null);
  }
}

addEventListener("hashchange", followAddress);
addEventListener("keydown", handleShortcut);
document.addEventListener("visibilitychange", () => document.hidden || overview.refresh());

const { meeting, features = "" } = document.documentElement.dataset;
const options = { meetingURL: meeting, features: features.split(" ") };
mount(document.body, () => consolePage(overview, sessions, options), { escape: spellBidiControls });
followAddress();
