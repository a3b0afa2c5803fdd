// @ts-check
// What the service adds to the lobby: the meeting's details, its notices, and the wait for admission.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { box, button, heading, hint, icon, link } from "../../../web/page/ui/widgets.js";
import { titleOf } from "../state/format.js";
import { NAME_LIMIT } from "../state/naming.js";
import { openConnectionTest } from "./connectiontest.js";
import { dialIn, encryptionLine } from "./invitation.js";
import { scheduleLines } from "./schedule.js";

/** @import { Lobby } from "../../../web/page/extension.js" */
/** @import { MeetingContext } from "../state/context.js" */
/** @import { State } from "../state/entrance.js" */

/**
 * @param {MeetingContext} context
 * @param {Readonly<State>} entrance
 * @param {Lobby} lobby
 * @returns {import("../../../web/page/ui/extension.js").LobbyParts}
 */
export function lobbyParts(context, { notice, waitingFor, needsApproval }, lobby) {
  return {
    title: titleOf(context.meeting), nameLimit: NAME_LIMIT, listens: context.meeting.listens,
    notice: h("p", { id: "join-notice", class: "alert", role: "status" }, notice),
    waiting: waitingFor && waitingView(waitingFor, lobby),
    terms: terms(context, needsApproval),
    extra: details(context, lobby),
  };
}

/**
 * @param {MeetingContext} context
 * @param {boolean} needsApproval
 */
function terms({ session, meeting, client }, needsApproval) {
  const role = t(meeting.role === "host" ? "joinAsHost" : session.user ? "joinAsUser" : "joinAsGuest");
  return [
    client.encrypted && encryptionLine(),
    hint(needsApproval ? `${role} ${t("joinWillWait")}` : role),
    meeting.listens && hint(t("joinAsAudience")),
    needsApproval && meeting.access === "colleagues" && !session.user && hint(t("joinSignInFirst")),
  ];
}

/**
 * @param {MeetingContext} context
 * @param {Lobby} lobby
 */
function details({ meeting, client }, lobby) {
  return box("stack tight",
    scheduleLines(meeting),
    dialIn(meeting),
    box("row",
      button(t("testConnection"), { id: "test-connection", class: "small", icon: "network" },
        () => openConnectionTest(client, lobby)),
      meeting.role === "host" && [
        link(t("settings"), { id: "open-settings", class: "small", icon: "devices" }, `${meeting.path}#settings`),
        link(t("recordings"), { class: "small", icon: "recorder" }, `${meeting.path}#recordings`),
      ]));
}

/**
 * @param {string} waitingFor
 * @param {Lobby} lobby
 */
function waitingView(waitingFor, lobby) {
  const { microphone, camera } = lobby.state.devices.inputs, sends = microphone.wanted || camera.wanted;
  return h("div", { id: "waiting", class: "centred", "data-reason": waitingFor },
    box("emblem", icon("clock")),
    heading("h2", t("waitingTitle"), { "aria-describedby": "waiting-status", connect: (title) => title.focus() }),
    h("p", { id: "waiting-status", role: "status" }, t(`waiting_${waitingFor}`)),
    hint(t("waitingPrivate")),
    sends && hint(t("waitingUnattended")),
    button(t("stopWaiting"), { id: "stop-waiting" }, () => lobby.cancel()));
}
