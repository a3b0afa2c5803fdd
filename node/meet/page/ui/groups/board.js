// @ts-check
// The open groups. Participants can only choose one; hosts also see who is where, and run the groups.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { entryOf } from "../../../../web/page/state/panels.js";
import { openDialog } from "../../../../web/page/ui/dialogs.js";
import { h } from "../../../../web/page/ui/elements.js";
import { focus } from "../../../../web/page/ui/render.js";
import {
  actionButton, actionForm, box, button, feedbackArea, field, heading, hint, select, submitButton,
} from "../../../../web/page/ui/widgets.js";
import { GROUPS_PANEL } from "../../state/groups/groups.js";
import { minutesInput } from "./fields.js";

/** @import { Group, Groups, Person } from "../../state/groups/groups.js" */

/** In characters, as on the server. */
const MESSAGE_LIMIT = 500;

/** @param {Groups} groups */
export const board = (groups) => box("stack tight",
  groups.moderates && controls(groups),
  box("stack tight", groups.rooms.map((room) => section(groups, room))));

/** @param {Groups} groups */
function controls(groups) {
  const { feedback, state: { draft, overview } } = groups;
  return box("stack tight",
    actionForm(feedback, "groups-send", () => groups.sendMessage(),
      field(t("groupsMessage"), h("input", {
        id: "groups-text", required: true, maxlength: MESSAGE_LIMIT, autocomplete: "off", value: draft,
        oninput: ({ target }) => groups.set({ draft: target.value }),
      }), submitButton(feedback, t("send"), { id: "groups-send", class: "small" }))),
    actionForm(feedback, "groups-set", ({ minutes }) => groups.setTimer(60 * Number(minutes)),
      field(t("groupsMinutesLeft"), minutesInput({ id: "groups-timer-minutes", name: "minutes" }),
        submitButton(feedback, t("groupsSetTimer"), { id: "groups-set", class: "small" }))),
    box("row fill",
      actionButton(feedback, t("groupsEndSoon"), { id: "groups-end-soon", class: "small" }, () => groups.closeSoon()),
      actionButton(feedback, t("groupsEnd"), { id: "groups-end", class: "small caution" }, () => groups.closeGroups())),
    overview.incomplete && hint(t("groupsIncomplete")));
}

/**
 * @param {Groups} groups
 * @param {Group} room
 */
function section(groups, { id, name, help }) {
  const { own, may_choose: mayChoose, people = [] } = groups.state.overview;
  const present = people.filter((person) => person.in === id);
  const status = [id === own && t("groupsYouAreHere"), help && t("groupsHelpAsked")].filter(Boolean).join(" ");
  return h("div", { key: id, class: "part stack tight" },
    box("row spread",
      heading("h3", groups.moderates ? `${name} (${present.length})` : name),
      mayChoose && id !== own && actionButton(groups.feedback, t("groupsEnter"), {
        key: `enter ${id}`, class: "enter tonal small", "aria-label": t("actionOn", { action: t("groupsEnter"), name }),
      }, () => groups.enter(id))),
    status && hint(status),
    h("ul", { class: "stack tight", role: "list" }, present.map((person) => row(groups, person))));
}

/**
 * @param {Groups} groups
 * @param {Person} person
 */
function row(groups, person) {
  const { id, name, stays } = person, title = t("actionOn", { action: t("groupsMove"), name });
  return h("li", { key: `${id} ${name}`, class: "row spread" },
    box("lines", h("bdi", {}, name), stays && hint(t(`stays_${stays}`))),
    id && button(t("groupsMove"), { class: "move plain small", "aria-label": title },
      () => askDestination(groups, person, title)));
}

/**
 * @param {Groups} groups
 * @param {Person} person
 * @param {string} title
 */
function askDestination(groups, person, title) {
  const feedback = new Feedback();
  const options = groups.rooms.filter(({ id }) => id !== person.in).map(({ id, name }) => ({ value: id, label: name }));
  /** @param {Record<string, unknown>} fields */
  async function move({ group }) {
    await groups.move(person, String(group));
    dialog.close();
    focus(entryOf(GROUPS_PANEL)); // the person's row is about to go
  }
  const dialog = openDialog(title, ({ close }) => [
    feedbackArea(feedback),
    actionForm(feedback, "groups-move", move,
      field(t("groupsDestination"), select({ id: "groups-destination", name: "group" }, options)),
      box("row end",
        button(t("cancel"), {}, close),
        submitButton(feedback, t("groupsMove"), { id: "groups-move", class: "primary" }))),
  ]);
}
