// @ts-check
// The home screen: creating a meeting, and the list of the user's meetings.
import { byId, element, icon } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { request } from "./api.js";
import { formatDate, titleOf } from "./format.js";
import { copy, invitationURL } from "./invitation.js";
import { joinNow } from "./join.js";
import { presetSwitch } from "./presets.js";
import { meetingFields } from "./settings.js";
import { providerLink } from "./shell.js";
import { Feedback, box, button, heading, hint, link, openDialog } from "./widgets.js";

/** @import { Meeting } from "./api.js" */
/** @import { Context } from "./main.js" */

/** @param {Context} context */
export async function showHome(context) {
  const { shell, session, signal } = context;
  /** @type {Meeting[]} */
  const meetings = session.user || session.may_create ? (await request("GET", "/m/api/meetings")).meetings : [];
  if (signal.aborted) return;
  const welcome = box("stack", heading("h1", t("homeTitle")), element("p", { className: "lead" }, t("homeLead")), box("row", firstStep(context)), hint(t("homeInvited")));
  shell.show("home", t("home"), box("hero", welcome, illustration()), session.may_create || meetings.length ? meetingList(context, meetings) : features());
}

/** @param {Context} context */
function firstStep(context) {
  const { may_create: mayCreate, provider, user, unverified } = context.session;
  if (mayCreate) {
    return box("row",
      context.shell.feedback.button(t("meetNow"), { id: "meet-now", className: "primary large", icon: "cam" },
        () => meetNow(context)),
      button(t("newMeeting"), { id: "new-meeting", className: "large", icon: "add" }, () => newMeeting(context)));
  }
  if (provider && !user) return providerLink(provider);
  return element("p", { className: "alert calm" }, t(unverified ? "addressUnverified" : user ? "mayNotCreate" : "askForLink"));
}

/**
 * Creates a meeting that needs no decisions, and enters it.
 * @param {Context} context
 */
async function meetNow({ session, navigate }) {
  const access = session.provider ? "colleagues" : "waiting_room";
  const { path } = await request("POST", "/m/api/meetings", { title: "", access });
  await navigate(path);
  if (location.pathname === path && !byId("lobby").hidden) await joinNow();
}

/** @param {Context} context */
function newMeeting({ session, navigate }) {
  const feedback = new Feedback();
  const form = feedback.form(
    async (fields) => {
      const { path } = await request("POST", "/m/api/meetings", { ...fields, webinar: "webinar" in fields });
      navigate(`${path}#settings`);
    },
    ...meetingFields(session, { title: "", access: "waiting_room" }),
    presetSwitch("webinar", "webinar", false),
    feedback.root,
    box("row end", button(t("cancel"), {}, () => { dialog.close(); }), button(t("create"), { id: "create", className: "primary" })),
  );
  const dialog = openDialog(t("newMeeting"), form);
}

/**
 * @param {Context} context
 * @param {Meeting[]} meetings
 */
function meetingList({ shell }, meetings) {
  const rows = meetings.map((meeting) => {
    const name = titleOf(meeting);
    const naming = (/** @type {string} */ action) => ({ title: action, ariaLabel: t("actionOn", { action, name }) });
    return element("li", {},
      box("emblem", icon("cam")),
      box("lines", element("h3", {}, name), hint(`${t(`access_${meeting.access}`)} · ${t("createdOn", { date: formatDate(meeting.created) })}`)),
      box("row",
        button(t("copyLink"), { className: "copy plain compact", icon: "copy", ...naming(t("copyLink")) }, () => copy(invitationURL(meeting), shell.feedback)),
        link(t("recordings"), { className: "recordings plain compact", icon: "recorder", ...naming(t("recordings")) }, `${meeting.path}#recordings`),
        link(t("settings"), { className: "settings plain compact", icon: "devices", ...naming(t("settings")) }, `${meeting.path}#settings`),
        link(t("join"), { className: "join tonal", ...naming(t("join")) }, meeting.path)));
  });
  return box("stack", heading("h2", t("myMeetings")), rows.length
    ? element("ul", { id: "meetings", className: "card", role: "list" }, ...rows)
    : box("card centred", box("emblem", icon("cam")), hint(t("noMeetings"))));
}

function features() {
  const cards = [["copy", t("featureInvite"), t("featureInviteText")], ["shield", t("featureHost"), t("featureHostText")], ["recorder", t("featureRecord"), t("featureRecordText")]];
  return box("features", ...cards.map(([symbol, title, text]) => box("card stack", box("emblem", icon(symbol)), heading("h2", title), hint(text))));
}

/** A sketch of a call, drawn by the stylesheet. */
function illustration() {
  return box("illustration", ...Array.from({ length: 4 }, () => box("figure")), box("row", ...["mic", "cam", "hand", "leave"].map((name) => icon(name))));
}
