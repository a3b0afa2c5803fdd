// @ts-check
// The open groups. Participants can only choose one; hosts also see who is where, and run the groups.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { h } from "../../../../web/page/ui/elements.js";
import {
  actionButton, actionForm, box, button, feedbackArea, field, heading, hint, submitButton,
} from "../../../../web/page/ui/widgets.js";
import { GROUP_LIMIT } from "../../state/groups/layout.js";
import { openWideDialog } from "../widedialog.js";
import { Selection, roomColumns } from "./columns.js";
import { minutesInput, returnSwitch } from "./fields.js";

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
    returnSwitch({
      id: "groups-return", checked: Boolean(overview.may_return),
      onchange: ({ target }) => feedback.run("groups-return", () => groups.allowReturn(target.checked)),
    }),
    button(t("groupsAssign"), { id: "groups-assign", icon: "grid" }, () => reassign(groups)),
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
    h("ul", { class: "occupants", role: "list" },
      present.map((person) => h("li", { key: `${person.id} ${person.name}` },
        h("bdi", {}, person.name), person.stays && hint(t(`stays_${person.stays}`)),
        person.sidelined && letStay(groups, person)))));
}

/**
 * @param {Groups} groups
 * @param {Person} person
 */
const letStay = (groups, { id, name }) => [
  hint(t("groupsReceivesNothing")),
  actionButton(groups.feedback, t("groupsLetStay"), {
    key: `stay ${id}`, class: "let-stay tonal small", "aria-label": t("actionOn", { action: t("groupsLetStay"), name }),
  }, () => groups.move([id], "")),
];

/**
 * Each move takes effect immediately.
 * @param {Groups} groups
 */
function reassign(groups) {
  const selection = new Selection(), feedback = new Feedback();
  openWideDialog(t("groupsAssign"), "assignment", ({ close }) => {
    const { people = [], groups: open } = groups.state.overview;
    const columns = groups.rooms.map(({ id, name }) => ({
      key: id, name, people: people.filter((person) => person.in === id),
      receive: (/** @type {string[]} */ ids) => feedback.run(`move ${ids}`, () => groups.move(ids, id)),
    }));
    return {
      body: [feedbackArea(feedback), roomColumns(columns, selection)],
      footer: box("row end",
        groups.open && open.length < GROUP_LIMIT
          && actionButton(feedback, t("groupsAdd"), { id: "assignment-add", icon: "add" }, () => groups.addGroup()),
        button(t("close"), { class: "primary" }, close)),
    };
  });
}
