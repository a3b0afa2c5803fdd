// @ts-check
// The title and tabs of the hosts' screens.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { box, link } from "../../../web/page/ui/widgets.js";
import { HOME } from "../state/context.js";
import { titleOf } from "../state/format.js";
import { screen, screenTitle } from "./shell.js";

const TABS = /** @type {const} */ (["settings", "activities", "recordings"]);

/**
 * A screen with the meeting's header.
 * @param {typeof TABS[number]} tab also the screen's ID, its URL fragment and the key of its title
 * @param {Pick<import("../state/context.js").MeetingContext, "session" | "meeting">} context
 * @param {import("../../../web/page/ui/elements.js").Child[]} content
 */
export const hostScreen = (tab, { session, meeting }, ...content) =>
  screen({ id: tab, title: `${t(tab)} – ${titleOf(meeting)}` },
    box("stack tight",
      (session.user || session.may_create) &&
        box("row", link(t("myMeetings"), { class: "plain back", icon: "back" }, HOME)),
      box("row spread", screenTitle(titleOf(meeting)),
        link(t("joinMeeting"), { id: "enter", class: "primary", icon: "cam" }, meeting.path)),
      h("nav", { class: "tabs", "aria-label": t("title") }, TABS.map((name) => h("a", {
        id: `open-${name}`, href: `${meeting.path}#${name}`, "aria-current": name === tab ? "page" : null,
      }, t(name))))),
    content);
