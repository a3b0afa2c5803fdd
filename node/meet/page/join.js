// @ts-check
// Connects the lobby of node/web to the meeting that the user has opened, and the end of a call to the next screen.
import { sleep } from "../../web/page/client/sleep.js";
import { Lobby, startEncryption } from "../../web/page/extension.js";
import { language, t } from "../../web/page/i18n.js";
import { UNNAMED } from "../../web/page/state/extension.js";
import { observeStores } from "../../web/page/state/store.js";
import { focus } from "../../web/page/ui/render.js";
import { explainEnd, reenter } from "./client/admission.js";
import { ApiError } from "./client/api.js";
import { fileStore } from "./client/attachments.js";
import { noteDeparture, tabID } from "./client/tab.js";
import { serveCall } from "./incall.js";
import { askToJoin, giveUp, renameVisitor, showEntrance, startEntrance } from "./state/entrance.js";
import { titleOf } from "./state/format.js";
import { invitationURL } from "./state/invitation.js";
import { isRefusal } from "./state/outcome.js";
import { lobbyParts } from "./ui/join.js";
import { showCallEnd, showFailure } from "./ui/outcome.js";
import { clearScreen } from "./ui/shell.js";

/** @import { Failure } from "../../web/page/state/extension.js" */
/** @import { MeetingContext } from "./state/context.js" */

/**
 * @typedef {{context: MeetingContext, entrance: ReturnType<typeof startEntrance>}} Visit
 * @typedef {"" | "lobby" | "joining" | "call" | "out"} JoinPhase "" on any screen that the lobby has not led to
 */

/** In ms: how long an instant meeting waits to learn the nearest region. */
const REGION_TIMEOUT = 1000;

/** @type {Lobby} a document has one, which serves every meeting that the user opens */
let lobby;
/** @type {Visit} of the meeting that the lobby shows */
let shown;
/** @type {Visit} of the meeting that the user last asked to join */
let joined;
/** @type {ReturnType<typeof startEncryption> | undefined} for the meeting that the lobby shows, so that Join is quick */
let prepared;

/** @param {MeetingContext} context */
export function showJoin(context) {
  const { meeting, session, signal } = context, ended = new AbortController();
  lobby ??= createLobby(context);
  shown = { context, entrance: startEntrance(context, ended.signal) };
  clearScreen();
  lobby.fixName(session.user?.name);
  if (meeting.listens) lobby.turnOffDevices();
  lobby.show();
  document.title = `${t("join")} – ${titleOf(meeting)} – ${t("product")}`;
  signal.addEventListener("abort", () => {
    lobby.hide(); // the entrance must still run, to leave the waiting room
    ended.abort();
  });
  if (context.client.encrypted) prepareEncryption(context);
}

/** @returns {JoinPhase} */
export function joinPhase() {
  if (!shown || shown.context.signal.aborted) return "";
  if (lobby.call?.state.entered) return "call";
  return !lobby.state.shown ? "out" : lobby.state.joining ? "joining" : "lobby";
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
  if (!signal.aborted && lobby.state.fields.name) lobby.submit();
}

/** @param {MeetingContext} context */
function createLobby({ session }) {
  /** @type {(route: string, body?: object) => Promise<unknown>} */
  const post = (route, body) => joined.context.client.post(route, body);
  observeStores(() => {
    const visible = ["lobby", "joining"].includes(joinPhase());
    if (shown && !shown.entrance.signal.aborted && visible !== shown.entrance.state.shown) {
      shown.entrance.update(showEntrance, visible);
    }
  });
  return new Lobby({
    wish: {},
    editable: ["name"],
    lobbyParts: () => lobbyParts(shown.context, shown.entrance.state, lobby),
    room: () => shown.context.meeting.id,
    admit({ name }, signal) {
      joined = shown;
      return admit(joined, name, signal);
    },
    started: (call) => serveCall(joined.context, call, (name) => {
      joined.entrance.update(renameVisitor, name);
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
      if (!joined.context.signal.aborted) leaveCall(joined.context, why);
    },
  });
}

/**
 * @param {Visit} visit
 * @param {string} name
 * @param {AbortSignal} signal aborts when the user gives up
 * @returns {Promise<import("../../web/page/extension.js").Admission | null>} null if the user gave up or was refused
 */
async function admit(visit, name, signal) {
  const { client } = visit.context;
  if (!client.encrypted) return requestAdmission(visit, name, signal);
  // Before the wait, during which the node that serves the worker can fail.
  const encryption = await takeEncryption(client.id).catch((err) => {
    throw new ApiError("encryption_unavailable", String(err));
  });
  try {
    const admission = signal.aborted ? null : await requestAdmission(visit, name, signal);
    if (!admission) encryption.close();
    else if (!encryption.running) throw new ApiError("encryption_unavailable");
    return admission && { ...admission, encryption };
  } catch (err) {
    encryption.close();
    throw err;
  }
}

/**
 * @param {Visit} visit
 * @param {string} name
 * @param {AbortSignal} signal
 * @returns {ReturnType<typeof admit>}
 */
async function requestAdmission({ context, entrance }, name, signal) {
  entrance.update(askToJoin, { name, tab: tabID(), language });
  signal.addEventListener("abort", () => entrance.update(giveUp));
  /** @type {import("./state/entrance.js").Outcome} */
  const { token, error, waited } = await new Promise((resolve) => {
    entrance.subscribe(({ outcome }) => outcome && resolve(outcome));
  });
  if (error && !isRefusal(error)) throw error;
  if (error) {
    lobby.hide();
    showFailure(context, error);
  }
  if (!token) return null;
  if (waited) {
    focus("go");
    lobby.cue("admitted");
  }
  const { client, meeting, session } = context;
  const renew = () => reenter(context, entrance.state.visitor), files = fileStore(client, session);
  return { token, room: meeting.id, title: titleOf(meeting), invitation: invitationURL(meeting), renew, files };
}

/**
 * Shows why the call has ended, or the waiting room if a host has sent the user there.
 * @param {MeetingContext} context
 * @param {Failure | null} why
 */
async function leaveCall(context, why) {
  const cause = await explainEnd(context, why);
  if (context.signal.aborted) return;
  if (cause !== "held") return showCallEnd(context, cause);
  lobby.turnOffDevices(); // the return can come at any time
  lobby.show();
  lobby.submit();
}
