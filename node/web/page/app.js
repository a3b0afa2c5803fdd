// Starts the page: reads the room from the URL, shows the form, then the meeting.
import { tabMemory } from "./browser/storage.js";
import { Lobby } from "./lobby.js";
import { startPage } from "./page.js";
import { Refused } from "./client/socket.js";

const REQUEST_TIMEOUT = 10000; // ms
const dev = "dev" in document.documentElement.dataset;
const { home } = document.documentElement.dataset;

// fromURL reads the URL: /r/name or #room=name, and the parameters name, token and region.
function fromURL() {
  const hash = new URLSearchParams(location.hash.slice(1));
  const path = location.pathname.match(/^\/r\/([^/]+)/);
  return {
    room: hash.get("room") || (path ? readable(path[1]) : ""),
    name: hash.get("name") || "", token: hash.get("token") || "", region: hash.get("region") || "",
  };
}

function readable(part) { try { return decodeURIComponent(part); } catch { return ""; } }

async function token({ room, name, region, token: given }) {
  if (given || !dev) return given;
  let response;
  try {
    response = await fetch("/dev/token", {
      method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify({ room, name, region }),
      signal: AbortSignal.timeout(REQUEST_TIMEOUT),
    });
  } catch {
    throw Object.assign(new Error("no token"), { kind: navigator.onLine ? "unreachable" : "offline" });
  }
  if (!response.ok) {
    throw Object.assign(new Error("no token"), { kind: "tokenFailed", text: (await response.text()).trim() });
  }
  return (await response.json()).token;
}

// The tab keeps the token of each room, because a join removes it from the URL and a reload needs it.
async function admit(choice) {
  const path = `/#${new URLSearchParams({ room: choice.room })}`;
  history.replaceState(null, "", path);
  tabMemory.set(`token.${choice.room}`, choice.token);
  const renew = dev && !choice.token ? async () => ({ token: await token(choice) }) : undefined;
  // Outside development mode, a link without a token admits nobody.
  return { token: await token(choice), renew, invitation: dev ? location.origin + path : "" };
}

async function startSubtitles({ session }) {
  const request = { method: "POST", headers: { Authorization: `Bearer ${session.token}` }, signal: AbortSignal.timeout(REQUEST_TIMEOUT) };
  const response = await fetch(new URL("/subtitles", session.bases[0]), request).catch(() => null);
  if (!response?.ok) throw new Refused(response?.status === 403 ? "subtitlesForbidden" : "subtitlesFailed");
}

const wish = fromURL();
const remembered = wish.token || tabMemory.get(`token.${wish.room}`) || "";
const extension = { wish: { ...wish, token: remembered }, admit, lobbyParts: () => ({ home }) };
extension.editable = dev || wish.token ? ["name", "room"] : ["name", "room", "token"];
if ("subtitles" in document.documentElement.dataset) extension.startSubtitles = startSubtitles;
else if (dev) extension.startSubtitles = () => Promise.reject(new Refused("subtitlesMissing"));
if (home && !dev && !wish.room && !wish.token) {
  location.replace(home);
} else {
  await startPage();
  new Lobby(extension).show();
}
