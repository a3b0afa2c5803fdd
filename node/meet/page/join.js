// @ts-check
// Connects the lobby of node/web to the meeting that the user has opened, and the end of a call to the next screen.
import { sleep } from "../../web/page/client/sleep.js";
import { Lobby, startEncryption } from "../../web/page/extension.js";
import { t } from "../../web/page/i18n.js";
import { UNNAMED } from "../../web/page/state/extension.js";
import { focus } from "../../web/page/ui/render.js";
import { ApiError } from "./client/api.js";
import { fileStore } from "./client/attachments.js";
import { noteDeparture, tabID } from "./client/tab.js";
import { serveCall } from "./incall.js";
import { Entrance } from "./state/entrance.js";
import { titleOf } from "./state/format.js";
import { invitationURL } from "./state/invitation.js";
import { isRefusal } from "./state/outcome.js";
import { lobbyParts } from "./ui/join.js";
import { showCallEnd, showFailure } from "./ui/outcome.js";
import { clearScreen } from "./ui/shell.js";

/** @import { Failure } from "../../web/page/state/extension.js" */
/** @import { MeetingContext } from "./state/context.js" */

/** In ms: how long an instant meeting waits to learn the nearest region. */
const REGION_TIMEOUT = 1000;

/** @type {Lobby} a document has one, which serves every meeting that the user opens */
let lobby;
/** @type {Entrance} of the meeting that the lobby shows */
let shown;
/** @type {Entrance} of the meeting that the user last asked to join */
let joined;
/** @type {ReturnType<typeof startEncryption> | undefined} for the meeting that the lobby shows, so that Join is quick */
let prepared;

/** @param {MeetingContext} context */
export function showJoin(context) {
  const { meeting, signal } = context;
  shown = new Entrance(context);
  lobby ??= createLobby(context);
  clearScreen();
  if (meeting.listens) lobby.turnOffDevices();
  lobby.show();
  document.title = `${t("join")} – ${titleOf(meeting)} – ${t("product")}`;
  shown.followNotices(() => Boolean(lobby.call?.state.entered));
  signal.addEventListener("abort", () => lobby.hide());
  if (context.client.encrypted) prepareEncryption(context);
}

/** @param {MeetingContext} context */
function prepareEncryption({ client, signal }) {
  const starting = prepared = startEncryption(client.id);
  starting.catch(() => {}); // Join tries again
  signal.addEventListener("abort", () => {
    if (prepared !== starting) return;
    prepared = undefined;
    starting.then((encryption) => encryption.close(), () => {});
  });
}

/**
 * Each call gets keys of its own.
 * @param {string} meeting the ID in the link
 */
async function takeEncryption(meeting) {
  const starting = prepared;
  prepared = undefined;
  const ready = await starting?.catch(() => undefined);
  return ready?.running ? ready : startEncryption(meeting);
}

/**
 * Submits the form if showJoin has shown it, unless the user still has to enter a name.
 * @param {string} path of the meeting
 */
export async function joinNow(path) {
  if (shown?.context.meeting.path !== path) return;
  const { signal } = shown.context;
  await Promise.race([lobby.measured, sleep(REGION_TIMEOUT)]);
  const { fields, joining } = lobby.state;
  if (!signal.aborted && fields.name && !joining) lobby.submit();
}

/** @param {MeetingContext} context */
function createLobby({ session }) {
  /** @type {(route: string, body?: object) => Promise<unknown>} */
  const post = (route, body) => joined.context.client.post(route, body);
  addEventListener("pagehide", () => joined?.withdraw());
  return new Lobby({
    wish: { name: session.user?.name },
    editable: session.user ? [] : ["name"],
    lobbyParts: () => lobbyParts(shown, lobby),
    room: () => shown.context.meeting.id,
    admit({ name }) {
      joined = shown;
      return admit(joined, name);
    },
    started: (call) => serveCall(joined.context, call, (name) => {
      joined.rename(name);
      lobby.rename(name);
    }),
    raiseHand: (raised) => post("/hand", { raised }),
    async deleteMessage(message, file) {
      await post("/chat/delete", message);
      if (file) await fileStore(joined.context.client, session).remove(file, message.identity);
    },
    markCompanion: (value) => post("/companion", { on: value !== "", with: value === UNNAMED ? "" : value }),
    startSubtitles: session.subtitles ? () => post("/subtitles") : undefined,
    ended(why, call) {
      // A reload keeps the hand's place in the queue, but one who leaves gives it up. It would otherwise expire.
      const left = !why && noteDeparture();
      if (left && call.state.room.self.hand) post("/hand", { raised: false }).catch(() => {});
      if (!joined.context.signal.aborted) leaveCall(joined, why);
    },
  });
}

/**
 * @param {Entrance} entrance
 * @param {string} name
 * @returns {Promise<import("../../web/page/extension.js").Admission | null>} null if the user gave up or was refused
 */
async function admit(entrance, name) {
  const { client } = entrance.context;
  if (!client.encrypted) return requestAdmission(entrance, name);
  // Before the wait, during which the node that serves the worker can fail.
  const encryption = await takeEncryption(client.id).catch((err) => {
    throw new ApiError("encryption_unavailable", String(err));
  });
  try {
    const admission = await requestAdmission(entrance, name);
    if (!admission) encryption.close();
    else if (!encryption.running) throw new ApiError("encryption_unavailable");
    return admission && { ...admission, encryption };
  } catch (err) {
    encryption.close();
    throw err;
  }
}

/**
 * @param {Entrance} entrance
 * @param {string} name
 * @returns {ReturnType<typeof admit>}
 */
async function requestAdmission(entrance, name) {
  const { context } = entrance, { meeting, signal } = context, visitor = { name, tab: tabID() };
  try {
    const { token, waited } = await entrance.enter(visitor);
    if (signal.aborted) return null;
    if (waited) focus("name");
    if (!token) return null;
    if (waited) lobby.cue("admitted");
    const renew = () => entrance.reenter(visitor), files = fileStore(context.client, context.session);
    return { token, room: meeting.id, title: titleOf(meeting), invitation: invitationURL(meeting), renew, files };
  } catch (err) {
    if (signal.aborted) return null;
    if (!isRefusal(err)) throw err;
    lobby.hide();
    showFailure(context, err);
    return null;
  }
}

/**
 * Shows why the call has ended, or the waiting room if a host has sent the user there.
 * @param {Entrance} entrance
 * @param {Failure | null} why
 */
async function leaveCall(entrance, why) {
  const { context } = entrance, cause = await entrance.explainEnd(why);
  if (context.signal.aborted) return;
  if (cause !== "held") return showCallEnd(context, cause);
  lobby.turnOffDevices(); // the return can come at any time
  lobby.show();
  lobby.submit();
}
