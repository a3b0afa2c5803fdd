// @ts-check
// The home screen: creating a meeting, and the list of the user's meetings.
import { t } from "../../../web/page/i18n.js";
import { isChanged } from "../../../web/page/state/drafts.js";
import { offerDiscard } from "../../../web/page/ui/drafts.js";
import { h, memo } from "../../../web/page/ui/elements.js";
import { actionButton, box, button, heading, hint, icon, link } from "../../../web/page/ui/widgets.js";
import { isEncrypted, meetingIn } from "../client/links.js";
import { copy } from "../state/clipboard.js";
import { formatDate, titleOf } from "../state/format.js";
import { invitationURL } from "../state/invitation.js";
import { load, meetNow, newMeetingForm, startHome } from "../state/meetings.js";
import { describeRecurrence, describeSchedule, formatOccurrence } from "../state/schedule.js";
import { providerLink } from "./account.js";
import { openNewMeeting } from "./newmeeting.js";
import { screen, screenTitle, showScreen } from "./shell.js";

/** @import { Feedback } from "../../../web/page/state/feedback.js" */
/** @import { ButtonProps } from "../../../web/page/ui/widgets.js" */
/** @import { Meeting } from "../client/api.js" */
/** @import { Context } from "../state/context.js" */
/** @import { Home, Section } from "../state/meetings.js" */

/** @param {Context} context */
export async function showHome(context) {
  const home = startHome(context), { session, feedback } = context;
  await home.perform(load);
  if (context.signal.aborted) return;
  showScreen(() => screen({ id: "home", title: t("home") },
    h("div", { class: ["hero", home.state.sections.length > 0 && "brief"] },
      box("stack", screenTitle(t("homeTitle")), h("p", { class: "lead" }, t("homeLead")),
        box("row", firstStep(home, context)), hint(t("homeInvited"))),
      illustration()),
    session.may_create && unfinishedMeeting(home, context),
    session.may_create || home.state.sections.length ? meetingList(home.state.sections, feedback) : features()));
}

/**
 * @param {Home} home
 * @param {Context} context
 */
function firstStep(home, { session, feedback }) {
  const { may_create: mayCreate, provider, user, unverified } = session;
  if (mayCreate) {
    return box("row",
      actionButton(feedback, t("meetNow"), { id: "meet-now", class: "primary large", icon: "cam" },
        () => home.perform(meetNow, session)),
      button(t("newMeeting"), { id: "new-meeting", class: "large", icon: "add" }, () => openNewMeeting(home, session)));
  }
  if (provider && !user) return providerLink(provider);
  return h("p", { class: "alert calm" }, t(unverified ? "addressUnverified" : user ? "mayNotCreate" : "askForLink"));
}

/**
 * Leads back to the draft of a dialog that was closed, also by a reload.
 * @param {Home} home
 * @param {Context} context
 */
function unfinishedMeeting(home, { session }) {
  const form = newMeetingForm(home.state);
  return isChanged(home.state, form)
    && h("div", { id: "unfinished-meeting", class: "alert calm row spread", "data-focus-fallback": "new-meeting" },
      h("p", {}, t("newMeetingDraft")),
      box("row",
        button(t("continueMeeting"), { id: "continue-meeting" }, () => openNewMeeting(home, session)),
        button(t("discard"), { "data-draft": "discard" }, () => offerDiscard(home, form))));
}

/**
 * @param {Section[]} sections
 * @param {Feedback} feedback
 */
const meetingList = (sections, feedback) => box("stack", heading("h2", t("myMeetings")), sections.length
  ? memo("meetings", [sections], () => h("div", { id: "meetings", class: "stack" }, sections.map(({ name, meetings }) =>
    h("div", { id: `meetings-${name}`, class: "stack tight" }, heading("h3", t(`meetings_${name}`)),
      h("ul", { class: "card", role: "list" },
        meetings.map((meeting) => memo(meeting.id, [JSON.stringify(meeting)], () => meetingRow(meeting, feedback))))))))
  : box("card centred", box("emblem", icon("cam")), hint(t("noMeetings"))));

/** @param {Meeting} meeting */
function dateFacts(meeting) {
  const { schedule, next, created } = meeting;
  if (!schedule) return [t("createdOn", { date: formatDate(created) })];
  return next ? [next.moved && t("occurrenceMoved"), describeRecurrence(schedule)] : [describeSchedule(meeting)];
}

/**
 * @param {Meeting} meeting
 * @param {Feedback} feedback
 */
function meetingRow(meeting, feedback) {
  const { path, access, next } = meeting, name = titleOf(meeting), encrypted = isEncrypted(meetingIn(path));
  const facts = [...dateFacts(meeting), encrypted && t("encrypted"), t(`access_${access}`)];
  /** @type {(action: string, look: string, symbol?: string) => [string, ButtonProps]} */
  const labelled = (action, look, symbol) =>
    [action, { class: look, icon: symbol, title: action, "aria-label": t("actionOn", { action, name }) }];
  return h("li", {},
    box("emblem", icon(encrypted ? "padlock" : next ? "clock" : "cam")),
    box("lines", h("h4", {}, name), next && h("time", { datetime: next.start }, formatOccurrence(next)),
      hint(facts.filter(Boolean).join(" · "))),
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
