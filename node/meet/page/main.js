// @ts-check
// Starts the meeting service's page, and shows the screen for the URL. Navigation never loads another document or
// script, because the node that served them may have failed since.
import { hasDrafts } from "../../web/page/browser/keptdrafts.js";
import { list } from "../../web/page/client/extension.js";
import { startPage, supportsEncryption } from "../../web/page/extension.js";
import { catalogue, t } from "../../web/page/i18n.js";
import { observeStores } from "../../web/page/state/store.js";
import { ApiError, MeetingClient, failoverOrder } from "./client/api.js";
import { isEncrypted, meetingIn, repair } from "./client/links.js";
import { noteSignIn, takeReturnPath } from "./client/tab.js";
import { joinNow, joinPhase, showJoin } from "./join.js";
import { checkSession, loadSession, mustReopen, userOf, watchAccount } from "./state/account.js";
import { ACCESSIBILITY, GUIDE, HOME } from "./state/context.js";
import { showAccessibility } from "./ui/accessibility.js";
import { account } from "./ui/account.js";
import { showActivities } from "./ui/activities.js";
import { applyBrand } from "./ui/brand.js";
import { showGuide } from "./ui/guide.js";
import { showHome } from "./ui/home.js";
import { showFailure } from "./ui/outcome.js";
import { showRecordings } from "./ui/recordings.js";
import { showSettings } from "./ui/settings.js";
import { showSharedFiles } from "./ui/sharedfiles.js";
import { mountShell, pageFeedback } from "./ui/shell.js";

/** @import { Session } from "./client/api.js" */
/** @import { Context } from "./state/context.js" */

/** The screens that only a meeting's host can open, by URL fragment. */
const hostScreens = new Map([
  ["#settings", showSettings], ["#activities", showActivities], ["#recordings", showRecordings],
]);
const origins = list().then(failoverOrder);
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
  return showRoute();
}

/** @param {string} path */
async function enter(path) {
  await navigate(path);
  await joinNow(path);
}

/** @param {string} url */
function replaceURL(url) {
  history.replaceState(null, "", url);
  shownRoute = currentRoute();
}

async function showRoute() {
  visit.abort();
  visit = new AbortController();
  shownRoute = currentRoute();
  const context = { feedback: pageFeedback, signal: visit.signal, navigate, enter, replaceURL };
  try {
    await account.perform(loadSession);
    const session = /** @type {Session} */ (account.state.session);
    applyBrand(session.brand ?? {});
    if (location.pathname === HOME) client = undefined; // its pass may belong to a link that another tab has revoked
    await screenAt(location.pathname)({ ...context, session });
  } catch (err) {
    if (!context.signal.aborted) showFailure({ ...context, session: account.state.session ?? undefined }, err);
  }
}

/**
 * @param {string} path
 * @returns {(context: Context) => unknown}
 */
function screenAt(path) {
  if (path === GUIDE) return showGuide;
  if (path === ACCESSIBILITY) return showAccessibility;
  if (path.startsWith(`${HOME}shared/`)) return showSharedFiles;
  return path === HOME ? showHome : showMeeting;
}

/** @param {Context} context */
async function showMeeting(context) {
  const [id, link] = location.pathname.slice(HOME.length).split("/");
  const host = hostKey();
  if (client?.id !== id || host) client = new MeetingClient(id, await origins);
  const meeting = await client.post("/open", { link, host });
  const unsupported = client.encrypted && !await supportsEncryption();
  if (context.signal.aborted) return;
  // A host who shares the address bar must not share the host key. It is now in a cookie.
  if (host) history.replaceState(null, "", meeting.path);
  const hostScreen = hostScreens.get(location.hash);
  if (hostScreen && meeting.role !== "host") throw new ApiError("host_only");
  if (meeting.access === "signed_in" && meeting.role === "guest") throw new ApiError("sign_in_required");
  if (unsupported && !hostScreen) throw new ApiError(isSecureContext ? "cannot_encrypt" : "needs_https");
  await (hostScreen ?? showJoin)({ ...context, client, meeting });
}

/** Shows the screen again for whoever the user is now, unless that would interrupt them. */
function followUser() {
  client = undefined; // its pass is the previous user's
  const personal = [showHome, showMeeting].some((show) => show === screenAt(location.pathname));
  if (personal && mustReopen(account.state, joinPhase(), hasDrafts())) showRoute();
}

function watchHeader() {
  const watched = !document.hidden && joinPhase() !== "call";
  if (watched !== account.state.watched) account.update(watchAccount, watched);
}

account.subscribe((state, before) => before.session && userOf(state) !== userOf(before) && followUser());
observeStores(watchHeader);
document.addEventListener("visibilitychange", watchHeader);
addEventListener("focus", () => account.update(checkSession));

addEventListener("popstate", () => {
  if (currentRoute() !== shownRoute || hostKey()) showRoute();
});

addEventListener("click", (event) => {
  const anchor = event.target instanceof Element ? event.target.closest("a") : null;
  const href = anchor?.getAttribute("href");
  const modified = event.ctrlKey || event.metaKey || event.shiftKey || event.altKey;
  if (href?.startsWith("/auth/signin") && !modified && !anchor?.target) noteSignIn();
  if (!href?.startsWith(HOME) || anchor?.download || anchor?.target || modified) return;
  event.preventDefault();
  navigate(href);
});

await startPage();
const signInError = `signin_${new URLSearchParams(location.search).get("signin_error")}`;
history.replaceState(null, "", repair(location));
const returnPath = takeReturnPath();
if (returnPath && !isEncrypted(meetingIn(location.pathname))) history.replaceState(null, "", returnPath);
mountShell();
await showRoute();
if (signInError in catalogue) pageFeedback.error(t(signInError));
