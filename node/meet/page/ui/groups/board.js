// @ts-check
// The open groups. Participants can only choose one; hosts also see who is where, and run the groups.
import { t } from "../../../../web/page/i18n.js";
import { Feedback } from "../../../../web/page/state/feedback.js";
import { confirmed } from "../../../../web/page/ui/dialogs.js";
import { bindForm } from "../../../../web/page/ui/drafts.js";
import { h } from "../../../../web/page/ui/elements.js";
import {
  actionButton, actionForm, box, button, feedbackArea, field, heading, hint, submitButton,
} from "../../../../web/page/ui/widgets.js";
import { GROUP_LIMIT } from "../../state/groups/layout.js";
import { openingOf, roomsOf } from "../../state/groups/overview.js";
import {
  addGroup, allowReturn, closeGroups, closeSoon, enterGroup, moveParticipants, setTimer, timerForm,
} from "../../state/groups/requests.js";
import { moderates } from "../../state/role.js";
import { openAssignment, roomColumns } from "./columns.js";
import { minutesInput, returnSwitch } from "./fields.js";
import { messageField } from "./message.js";

/** @import { Group, Person } from "../../state/groups/overview.js" */
/** @import { Pending } from "../../state/pending.js" */
/** @import { Groups } from "../call/handles.js" */

/**
 * @param {Groups} groups
 * @param {Pending} pending
 */
export const board = (groups, pending) => box("stack tight",
  moderates(groups.loop.state) && controls(groups, pending),
  box("stack tight", roomsOf(groups.loop.state).map((room) => section(groups, room))));

/**
 * @param {Groups} groups
 * @param {Pending} pending
 */
function controls(groups, pending) {
  const { loop, feedback } = groups, { overview } = loop.state;
  const minutes = bindForm(loop, timerForm(loop.state)).text("minutes");
  return box("stack tight",
    messageField(groups),
    actionForm(feedback, "groups-set", () => loop.perform(setTimer),
      field(t("groupsMinutesLeft"), minutesInput({ id: "groups-timer-minutes", ...minutes }),
        submitButton(feedback, t("groupsSetTimer"), { id: "groups-set", class: "small" }))),
    box("row fill",
      actionButton(feedback, t("groupsEndSoon"), { id: "groups-end-soon", class: "small" }, () => loop.perform(closeSoon)),
      actionButton(feedback, t("groupsEnd"), { id: "groups-end", class: "small caution" }, () => requestClose(loop, pending))),
    returnSwitch({
      id: "groups-return", checked: Boolean(overview.may_return),
      onchange: ({ target }) => feedback.run("groups-return", () => loop.perform(allowReturn, target.checked)),
    }),
    button(t("groupsAssign"), { id: "groups-assign", icon: "grid" }, () => reassign(loop)),
    overview.incomplete && hint(t("groupsIncomplete")));
}

/**
 * Asks only if something is pending, because the same groups can be reopened.
 * @param {Groups["loop"]} loop
 * @param {Pending} pending
 */
async function requestClose(loop, pending) {
  const opening = openingOf(loop.state);
  const agreed = pending.groups().length === 0
    || await confirmed(t("groupsEndQuestion"), t("groupsEndConsequence"), t("groupsEnd"), pending.groups);
  if (agreed) await loop.perform(closeGroups, opening);
}

/**
 * @param {Groups} groups
 * @param {Group} room
 */
function section(groups, { id, name, help }) {
  const { loop } = groups, { own, may_choose: mayChoose, people = [] } = loop.state.overview;
  const present = people.filter((person) => person.in === id);
  const status = [id === own && t("groupsYouAreHere"), help && t("groupsHelpAsked")].filter(Boolean).join(" ");
  return h("div", { key: id, class: "part stack tight" },
    box("row spread",
      heading("h3", moderates(loop.state) ? `${name} (${present.length})` : name),
      mayChoose && id !== own && actionButton(groups.feedback, t("groupsEnter"), {
        key: `enter ${id}`, class: "enter tonal small", "aria-label": t("actionOn", { action: t("groupsEnter"), name }),
      }, () => loop.perform(enterGroup, id))),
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
  }, () => groups.loop.perform(moveParticipants, [id], "")),
];

/**
 * Each move takes effect immediately.
 * @param {Groups["loop"]} loop
 */
function reassign(loop) {
  const feedback = new Feedback();
  openAssignment(loop, ({ close }) => {
    const { people = [], groups: open } = loop.state.overview;
    const columns = roomsOf(loop.state).map(({ id, name }) => ({
      key: id, name, people: people.filter((person) => person.in === id),
      receive: (/** @type {string[]} */ ids) => feedback.run(`move ${ids} ${id}`, () => loop.perform(moveParticipants, ids, id)),
    }));
    return {
      body: [
        feedbackArea(feedback),
        open.length > 0 ? roomColumns(loop, columns) : h("p", { key: "over", class: "alert calm", role: "alert" }, t("groupsOver")),
      ],
      footer: box("row end",
        open.length > 0 && open.length < GROUP_LIMIT
          && actionButton(feedback, t("groupsAdd"), { id: "assignment-add", icon: "add" }, () => loop.perform(addGroup)),
        button(t("close"), { class: "primary" }, close)),
    };
  });
}
