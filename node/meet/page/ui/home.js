// @ts-check
// The home screen: creating a meeting, and the list of the user's meetings.
import { t } from "../../../web/page/i18n.js";
import { Feedback } from "../../../web/page/state/feedback.js";
import { openDialog } from "../../../web/page/ui/dialogs.js";
import { h, memo } from "../../../web/page/ui/elements.js";
import {
  actionButton, actionForm, box, button, feedbackArea, heading, hint, icon, link, submitButton,
} from "../../../web/page/ui/widgets.js";
import { isEncrypted, meetingIn } from "../client/links.js";
import { copy } from "../state/clipboard.js";
import { formatDate, titleOf } from "../state/format.js";
import { invitationURL } from "../state/invitation.js";
import { createMeeting, listMeetings, meetNow } from "../state/meetings.js";
import { providerLink } from "./account.js";
import { switchField, titleAndAccess } from "./meetingfields.js";
import { screen, screenTitle, showScreen } from "./shell.js";

/** @import { ButtonProps } from "../../../web/page/ui/widgets.js" */
/** @import { Meeting } from "../client/api.js" */
/** @import { Context } from "../state/context.js" */

/** @param {Context} context */
export async function showHome(context) {
  const meetings = await listMeetings(context.session);
  if (context.signal.aborted) return;
  showScreen(() => screen({ id: "home", title: t("home") },
    box("hero",
      box("stack", screenTitle(t("homeTitle")), h("p", { class: "lead" }, t("homeLead")),
        box("row", firstStep(context)), hint(t("homeInvited"))),
      illustration()),
    context.session.may_create || meetings.length ? meetingList(meetings, context.feedback) : features()));
}

/** @param {Context} context */
function firstStep(context) {
  const { may_create: mayCreate, provider, user, unverified } = context.session;
  if (mayCreate) {
    return box("row",
      actionButton(context.feedback, t("meetNow"), { id: "meet-now", class: "primary large", icon: "cam" },
        () => meetNow(context)),
      button(t("newMeeting"), { id: "new-meeting", class: "large", icon: "add" }, () => openNewMeeting(context)));
  }
  if (provider && !user) return providerLink(provider);
  return h("p", { class: "alert calm" }, t(unverified ? "addressUnverified" : user ? "mayNotCreate" : "askForLink"));
}

/** @param {Context} context */
function openNewMeeting(context) {
  const feedback = new Feedback();
  openDialog(t("newMeeting"), ({ close }) => actionForm(feedback, "create", (fields) => createMeeting(context, fields),
    titleAndAccess(context.session, { title: "", access: "waiting_room" }),
    h("div", { class: "stack", onchange: excludeOthers },
      switchField("webinar", "webinar"), switchField("encrypted", "encrypted")),
    feedbackArea(feedback),
    box("row end",
      button(t("cancel"), {}, close), submitButton(feedback, t("create"), { id: "create", class: "primary" }))));
}

/** @param {{target: HTMLInputElement, currentTarget: HTMLElement}} event of a switch, which turns the others off */
function excludeOthers({ target, currentTarget }) {
  for (const other of currentTarget.querySelectorAll("input")) if (other !== target) other.checked = false;
}

/**
 * @param {Meeting[]} meetings
 * @param {Feedback} feedback
 */
const meetingList = (meetings, feedback) => box("stack", heading("h2", t("myMeetings")), meetings.length
  ? h("ul", { id: "meetings", class: "card", role: "list" },
    meetings.map((meeting) => memo(meeting.id, [meeting], () => meetingRow(meeting, feedback))))
  : box("card centred", box("emblem", icon("cam")), hint(t("noMeetings"))));

/**
 * @param {Meeting} meeting
 * @param {Feedback} feedback
 */
function meetingRow(meeting, feedback) {
  const { path, access, created } = meeting, name = titleOf(meeting), encrypted = isEncrypted(meetingIn(path));
  const facts = [encrypted && t("encrypted"), t(`access_${access}`), t("createdOn", { date: formatDate(created) })];
  /** @type {(action: string, look: string, symbol?: string) => [string, ButtonProps]} */
  const labelled = (action, look, symbol) =>
    [action, { class: look, icon: symbol, title: action, "aria-label": t("actionOn", { action, name }) }];
  return h("li", {},
    box("emblem", icon(encrypted ? "padlock" : "cam")),
    box("lines", h("h3", {}, name), hint(facts.filter(Boolean).join(" · "))),
    box("row",
      button(...labelled(t("copyLink"), "copy plain compact", "copy"), () => copy(invitationURL(meeting), feedback)),
      link(...labelled(t("recordings"), "recordings plain compact", "recorder"), `${path}#recordings`),
      link(...labelled(t("settings"), "settings plain compact", "devices"), `${path}#settings`),
      link(...labelled(t("join"), "join tonal"), path)));
}

function features() {
  const cards = [
    ["copy", t("featureInvite"), t("featureInviteText")],
    ["shield", t("featureHost"), t("featureHostText")],
    ["recorder", t("featureRecord"), t("featureRecordText")],
  ];
  return box("features", cards.map(([symbol, title, text]) =>
    box("card stack", box("emblem", icon(symbol)), heading("h2", title), hint(text))));
}

/** A sketch of a call, drawn by the stylesheet. */
const illustration = () => box("illustration",
  Array.from({ length: 4 }, () => box("figure")),
  box("row", ["mic", "cam", "hand", "leave"].map((name) => icon(name))));
