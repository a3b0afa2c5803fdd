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
/** @import { Entrance } from "../state/entrance.js" */

/**
 * @param {Entrance} entrance
 * @param {Lobby} lobby
 * @returns {import("../../../web/page/ui/extension.js").LobbyParts}
 */
export function lobbyParts(entrance, lobby) {
  const { context, state: { notice, waitingFor } } = entrance;
  return {
    title: titleOf(context.meeting), nameLimit: NAME_LIMIT, listens: context.meeting.listens,
    notice: h("p", { id: "join-notice", class: "alert", role: "status" }, notice),
    waiting: waitingFor && waitingView(entrance),
    extra: details(context, lobby),
  };
}

/**
 * @param {import("../state/context.js").MeetingContext} context
 * @param {Lobby} lobby
 */
function details({ session, meeting, client }, lobby) {
  const host = meeting.role === "host", role = t(host ? "joinAsHost" : session.user ? "joinAsUser" : "joinAsGuest");
  const outsider = !host && meeting.access === "colleagues" && !meeting.colleague;
  const waits = outsider || (!host && meeting.access === "waiting_room");
  return box("stack tight",
    client.encrypted && encryptionLine(),
    hint(waits ? `${role} ${t("joinWillWait")}` : role),
    meeting.listens && hint(t("joinAsAudience")),
    outsider && !session.user && hint(t("joinSignInFirst")),
    scheduleLines(meeting),
    dialIn(meeting),
    box("row",
      button(t("testConnection"), { id: "test-connection", icon: "network" }, () => openConnectionTest(client, lobby))),
    host && box("row",
      link(t("settings"), { id: "open-settings", icon: "devices" }, `${meeting.path}#settings`),
      link(t("recordings"), { icon: "recorder" }, `${meeting.path}#recordings`)));
}

/** @param {Entrance} entrance */
function waitingView(entrance) {
  const { waitingFor } = entrance.state;
  return h("div", { id: "waiting", class: "centred", "data-reason": waitingFor },
    box("emblem", icon("clock")),
    heading("h2", t("waitingTitle"), { "aria-describedby": "waiting-status", connect: (title) => title.focus() }),
    h("p", { id: "waiting-status", role: "status" }, t(`waiting_${waitingFor}`)),
    hint(t("waitingPrivate")),
    button(t("stopWaiting"), { id: "stop-waiting" }, () => entrance.stopWaiting()));
}
