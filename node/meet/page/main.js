// @ts-check
// Starts the meeting service's page, and shows the screen for the URL. Navigation never loads another document or
// script, because the node that served them may have failed since.
import { catalogue, t } from "../../web/page/i18n.js";
import { list } from "../../web/page/client/regions.js";
import { showActivities } from "./activities.js";
import { ApiError, MeetingClient, failoverOrder, request } from "./api.js";
import { showHome } from "./home.js";
import { installIcons } from "./icons.js";
import { showJoin } from "./join.js";
import { repair } from "./links.js";
import { showFailure } from "./outcome.js";
import { showRecordings } from "./recordings.js";
import { showSettings } from "./settings.js";
import { GUIDE, HOME, Shell } from "./shell.js";

/**
 * @typedef {object} Context what a screen works with
 * @property {Shell} shell
 * @property {import("./api.js").Session} session
 * @property {AbortSignal} signal aborts when the user goes to another screen
 * @property {(url: string) => Promise<void>} navigate
 */

/** @typedef {Context & {client: MeetingClient, meeting: import("./api.js").Meeting}} MeetingContext */

installIcons();

/** The screens that only a meeting's host can open, by URL fragment. */
const hostScreens = new Map([
  ["#settings", showSettings], ["#activities", showActivities], ["#recordings", showRecordings],
]);
const shell = new Shell();
const origins = list().then(failoverOrder);
/** @type {import("./api.js").Session | undefined} */
let session;
/** @type {MeetingClient | undefined} */
let client;
let visit = new AbortController();
let shownRoute = "";

/** Other fragments, such as the target of the call's skip link, do not change the screen. */
const currentRoute = () => location.pathname + (hostScreens.has(location.hash) ? location.hash : "");
const hostKey = () => new URLSearchParams(repair(location).split("#")[1]).get("host") ?? undefined;

/** @param {string} url */
function navigate(url) {
  if (new URL(url, location.href).href !== location.href) history.pushState(null, "", url);
  return render();
}

async function render() {
  visit.abort();
  visit = new AbortController();
  shownRoute = currentRoute();
  const context = { shell, signal: visit.signal, navigate };
  try {
    session ??= /** @type {import("./api.js").Session} */ (await request("GET", "/m/api/session"));
    shell.drawFrame(session);
    if (location.pathname === HOME) client = undefined; // its pass may belong to a link that another tab has revoked
    await (await screenAt(location.pathname))({ ...context, session });
  } catch (err) {
    if (!context.signal.aborted) showFailure({ ...context, session }, err);
  }
}

/**
 * The guide and shared files open in their own tab, so other screens need not load them.
 * @param {string} path
 * @returns {Promise<(context: Context) => unknown>}
 */
async function screenAt(path) {
  if (path === GUIDE) return (await import("./guide/guide.js")).showGuide;
  if (path.startsWith(`${HOME}shared/`)) return (await import("./sharedfiles.js")).showSharedFiles;
  return path === HOME ? showHome : showMeeting;
}

/** @param {Context} context */
async function showMeeting(context) {
  const [id, link] = location.pathname.slice(HOME.length).split("/");
  const host = hostKey();
  if (client?.id !== id || host) client = new MeetingClient(id, await origins);
  const meeting = await client.post("/open", { link, host });
  if (context.signal.aborted) return;
  // A host who shares the address bar must not share the host key. It is now in a cookie.
  if (host) history.replaceState(null, "", meeting.path);
  const hostScreen = hostScreens.get(location.hash);
  if (hostScreen && meeting.role !== "host") throw new ApiError("host_only");
  if (meeting.access === "signed_in" && meeting.role === "guest") throw new ApiError("sign_in_required");
  await (hostScreen ?? showJoin)({ ...context, client, meeting });
}

addEventListener("popstate", () => {
  if (currentRoute() !== shownRoute || hostKey()) render();
});

addEventListener("click", (event) => {
  const anchor = event.target instanceof Element ? event.target.closest("a") : null;
  const href = anchor?.getAttribute("href");
  if (!href?.startsWith(HOME) || anchor?.download || anchor?.target || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  event.preventDefault();
  navigate(href);
});

const signInError = `signin_${new URLSearchParams(location.search).get("signin_error")}`;
history.replaceState(null, "", repair(location));
await render();
if (signInError in catalogue) shell.feedback.error(t(signInError));
