// @ts-check
// The way into a call: the pre-join form of node/web, and the wait for admission.
import { prepare } from "../../web/page/call.js";
import { cue } from "../../web/page/media/cues.js";
import { byId, element, icon } from "../../web/page/dom.js";
import { language, t } from "../../web/page/i18n.js";
import { Reason } from "../../web/page/client/messages.js";
import { mount } from "../../web/page/ui/render.js";
import { put } from "../../web/page/tile.js";
import { ApiError, POLL_INTERVAL, POLL_TIMEOUT, codeOf, isTransient, sleep } from "./client/api.js";
import { titleOf } from "./state/format.js";
import { InCall } from "./incall.js";
import { invitationURL } from "./state/invitation.js";
import { isRefusal } from "./state/outcome.js";
import { dialIn } from "./ui/invitation.js";
import { clearScreen } from "./ui/shell.js";
import { leave } from "./leaving.js";
import { showCallEnd, showFailure } from "./ui/outcome.js";
import { joinNotice } from "./recordingnotices.js";
import { scheduleLines } from "./ui/schedule.js";
import { noteDeparture, tabID } from "./tab.js";
import { box, button, forwardTo, heading, hint, link } from "./widgets.js";

/** @import { MeetingContext } from "./state/context.js" */

/** In characters, as on the server. */
const NAME_LIMIT = 60;
/** In ms: how long an instant meeting waits to learn the nearest region. */
const REGION_TIMEOUT = 1000;

// A document has one pre-join form, which serves every meeting that the user opens.
/** @type {ReturnType<typeof prepare>} */
let lobby;
/** @type {MeetingContext} the meeting that the form shows */
let shown;
/** @type {MeetingContext} the meeting that the user last asked to join */
let joined;
/** @type {InCall | undefined} */
let inCall;

/** @param {MeetingContext} context */
export function showJoin(context) {
  const { feedback, session, meeting, signal } = context;
  shown = context;
  lobby ??= createLobby(context);
  clearScreen();
  const host = meeting.role === "host";
  put(byId("join").querySelector("h1"), titleOf(meeting));
  byId("name").setAttribute("maxlength", String(NAME_LIMIT));
  const role = host ? t("joinAsHost") : session.user ? t("joinAsUser") : t("joinAsGuest");
  const waits = !host && (meeting.access === "waiting_room" || (meeting.access === "colleagues" && !meeting.colleague));
  const details = box("stack tight");
  mount(details, () => [scheduleLines(meeting), dialIn(meeting)], { signal });
  const extra = box("stack tight",
    hint(waits ? `${role} ${t("joinWillWait")}` : role),
    meeting.listens && hint(t("joinAsAudience")),
    waits && meeting.access === "colleagues" && !session.user && hint(t("joinSignInFirst")),
    details,
    box("row", forwardTo(feedback).button(t("testConnection"), { id: "test-connection", icon: "network" }, async () => {
      const { testConnection } = await import("./connectiontest.js").catch(() => { throw new ApiError("unreachable"); });
      testConnection(context, lobby);
    })),
    host && box("row",
      link(t("settings"), { id: "open-settings", icon: "devices" }, `${meeting.path}#settings`),
      link(t("recordings"), { icon: "recorder" }, `${meeting.path}#recordings`)));
  byId("join-extra").append(extra);
  const notice = joinNotice(context);
  byId("join").querySelector("h1")?.after(notice);
  byId("setup").hidden = Boolean(meeting.listens);
  for (const input of /** @type {const} */ (["microphone", "camera"])) {
    if (meeting.listens) lobby.controller.dispatch({ type: "want", input, on: false });
  }
  lobby.show();
  document.title = `${t("join")} – ${titleOf(meeting)} – ${t("product")}`;
  signal.addEventListener("abort", () => {
    extra.remove();
    notice.remove();
    lobby.hide();
  });
}

/**
 * Submits the form if showJoin has shown it, unless the user still has to enter a name.
 * @param {string} path of the meeting
 */
export async function joinNow(path) {
  if (shown?.meeting.path !== path) return;
  const { signal } = shown;
  await Promise.race([lobby.measured, sleep(REGION_TIMEOUT)]);
  if (!signal.aborted && /** @type {HTMLInputElement} */ (byId("name")).value) byId("go").click();
}

/** @param {MeetingContext} context */
function createLobby({ session }) {
  return prepare({
    wish: { name: session.user?.name },
    fixed: session.user ? ["room", "name"] : ["room"],
    room: () => shown.meeting.id,
    admit: ({ name }) => admit(joined = shown, name),
    started(call) {
      if (joined.signal.aborted) call.leave();
      else inCall = new InCall(joined, call);
    },
    leave: (call) => leave(call, joined.client, inCall?.state, inCall?.inGroups),
    serverMessage: (topic, payload) => inCall?.serverMessage(topic, payload),
    changed: () => inCall?.draw(),
    actions: (person) => inCall?.actions(person) ?? [],
    raiseHand: (raised) => joined.client.post("/hand", { raised }),
    deleteMessage: (message) => joined.client.post("/chat/delete", message),
    startSubtitles: session.subtitles ? () => joined.client.post("/subtitles") : undefined,
    ended(why) {
      const raised = inCall?.handRaised;
      inCall = undefined;
      // A reload keeps the hand's place in the queue, but one who leaves gives it up. It would otherwise expire.
      const left = !why && noteDeparture();
      if (left && raised) joined.client.post("/hand", { raised: false }).catch(() => {});
      if (!joined.signal.aborted) leaveCall(joined, why);
    },
  });
}

/**
 * Shows why the call has ended, or the waiting room if a host has sent the user there.
 * @param {MeetingContext} context
 * @param {{kind: string, text?: string} | null} why
 */
async function leaveCall(context, why) {
  const { client, meeting, signal } = context;
  const removed = why?.kind === "left" && Number(why.text) === Reason.PARTICIPANT_REMOVED;
  const options = { body: { link: meeting.path.split("/").pop() }, timeout: POLL_TIMEOUT };
  const view = removed && await client.request("POST", "/open", options).catch(() => null);
  if (signal.aborted) return;
  const signedOut = view && meeting.user && view.user !== meeting.user;
  if (!view?.held) return showCallEnd(context, signedOut ? { kind: "error_signed_out", text: "signed_out" } : why);
  // The return can come at any time, so only the user may open these again.
  for (const input of /** @type {const} */ (["microphone", "camera"])) {
    lobby.controller.dispatch({ type: "want", input, on: false });
  }
  lobby.show();
  lobby.submit();
}

/** @param {{reason: string, no_host?: boolean, held?: boolean}} answer */
function waitingReason({ reason, no_host: noHost, held }) {
  if (held) return "held";
  return reason === "approval" && noHost ? "no_host" : reason;
}

/**
 * @param {MeetingContext} context
 * @param {string} name
 * @returns {Promise<import("../../web/page/call.js").Admission | null>} null if the user gave up or was refused
 */
async function admit(context, name) {
  const { client, meeting, signal } = context;
  const body = { link: meeting.path.split("/").pop(), name, tab: tabID(), language };
  try {
    const answer = await client.post("/join", body);
    const token = answer.token ?? await wait(context, body, waitingReason(answer));
    if (token && !answer.token) cue("admitted", lobby.controller);
    if (!token || signal.aborted) return null;
    const renew = () => readmit(context, body);
    return { token, room: meeting.id, title: titleOf(meeting), invitation: invitationURL(meeting), renew };
  } catch (err) {
    if (signal.aborted) return null;
    if (!isRefusal(err)) throw err;
    lobby.hide();
    showFailure(context, err);
    return null;
  }
}

/**
 * Asks for a new token after an outage. Unlike a click on Join, this never reopens a meeting that a host has ended.
 * @param {MeetingContext} context
 * @param {object} body of the first join request
 * @returns {Promise<import("../../web/page/media/controller.js").Renewal>}
 */
async function readmit({ client }, body) {
  try {
    const { token } = await client.request("POST", "/join", { body: { ...body, returning: true }, timeout: POLL_TIMEOUT });
    return token ? { token } : { waiting: true };
  } catch (err) {
    if (isTransient(err)) throw err;
    return { refusal: { kind: `error_${codeOf(err)}`, text: codeOf(err) } };
  }
}

/**
 * Shows the waiting screen beside the camera preview, and repeats the join request until it is granted.
 * @param {MeetingContext} context
 * @param {object} body of the join request
 * @param {string} reason why the server makes the user wait
 * @returns {Promise<string | null>} the access token, or null if the user gave up
 */
async function wait({ client, signal }, body, reason) {
  const waiting = new AbortController();
  const giveUp = () => waiting.abort();
  // If this request is lost, the entry in the waiting room expires.
  const withdraw = () => client.request("POST", "/leave", { body: {}, keepalive: true }).catch(() => {});
  signal.addEventListener("abort", giveUp, { signal: waiting.signal });
  addEventListener("pagehide", withdraw, { signal: waiting.signal });

  const title = heading("h2", t("waitingTitle"));
  const status = element("p", { id: "waiting-status", role: "status" });
  const view = element("div", { id: "waiting", className: "centred" },
    box("emblem", icon("clock")), title, status, hint(t("waitingPrivate")), button(t("stopWaiting"), { id: "stop-waiting" }, giveUp));
  title.setAttribute("aria-describedby", status.id);
  byId("setup").before(view);
  title.focus();
  try {
    while (!signal.aborted) {
      view.dataset.reason = reason;
      if (["held", "approval", "no_host"].includes(reason)) body = { ...body, waiting: true };
      put(status, t(`waiting_${reason}`));
      await sleep(POLL_INTERVAL, waiting.signal);
      if (waiting.signal.aborted) break;
      const answer = await client.request("POST", "/join", { body, timeout: POLL_TIMEOUT }).catch((err) => {
        if (!isTransient(err)) throw err;
        return { reason: "offline" };
      });
      if (answer.token) return waiting.signal.aborted ? null : answer.token;
      reason = waitingReason(answer);
    }
    withdraw();
    return null;
  } finally {
    waiting.abort();
    view.remove();
    byId("name").focus();
  }
}
