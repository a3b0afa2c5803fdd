// @ts-check
// The screen on which a host assigns people: a column for each room. The host selects names and then a room, or drags
// a name there.
import { t } from "../../../../web/page/i18n.js";
import { h } from "../../../../web/page/ui/elements.js";
import { box, button, hint } from "../../../../web/page/ui/widgets.js";
import { select, toggleSelected } from "../../state/groups/selection.js";
import { openWideDialog } from "../widedialog.js";

/** @import { Child } from "../../../../web/page/ui/elements.js" */
/** @import { Person } from "../../state/groups/overview.js" */

/** @typedef {import("../call/handles.js").Groups["loop"]} Loop */

/**
 * @typedef {object} Column
 * @property {string} key
 * @property {string} name
 * @property {Child} [title] replaces the name as its heading
 * @property {Person[]} people
 * @property {(ids: string[]) => unknown} receive
 */

/**
 * @param {Loop} loop
 * @param {Parameters<typeof openWideDialog>[2]} view
 */
export function openAssignment(loop, view) {
  loop.update(select, []);
  openWideDialog(t("groupsAssign"), "assignment", view);
}

/**
 * Returns the selection, and ends it.
 * @param {Loop} loop
 */
export function takeSelection(loop) {
  const { selection } = loop.state;
  loop.update(select, []);
  return selection;
}

/**
 * @param {Loop} loop
 * @param {Column[]} columns
 */
export function roomColumns(loop, columns) {
  const n = loop.state.selection.length;
  return [
    hint(n ? t("groupsSelected", { n }) : t("groupsAssignHint"), { role: "status" }),
    box("rooms", columns.map((column) => columnView(column, loop))),
  ];
}

/**
 * The button keeps its place while nobody is selected, so that the names do not move.
 * @param {Column} column
 * @param {Loop} loop
 */
function columnView({ key, name, title, people, receive }, loop) {
  const idle = loop.state.selection.length === 0;
  /** @param {Event} event */
  const drop = (event) => {
    event.preventDefault();
    if (loop.state.selection.length > 0) receive(takeSelection(loop));
  };
  return h("div", {
    key, class: "room", role: "group", "aria-label": name, ondragover: (event) => event.preventDefault(), ondrop: drop,
  },
  box("room-title", title ?? h("h3", {}, name), h("strong", {}, people.length)),
  button(t("groupsMoveHere"), {
    class: `move small ${idle ? "plain" : "tonal"}`, "aria-disabled": idle || null,
    "aria-label": t("actionOn", { action: t("groupsMoveHere"), name }),
  }, drop),
  h("ul", { role: "list" },
    people.map((person) => h("li", { key: `${person.id} ${person.name}` }, chip(person, loop)))));
}

/**
 * @param {Person} person
 * @param {Loop} loop
 */
function chip({ id, name, role, stays, interpreter, party }, loop) {
  const selected = loop.state.selection.includes(id);
  const remark = [
    interpreter ? t("groupsInterpreter") : party && t("groupsWithInterpreter"),
    (role === "host" || role === "cohost") && t("markHost"), stays && t(`stays_${stays}`),
  ].filter(Boolean).join(" · ");
  const content = [h("bdi", {}, name), remark && [" ", h("small", {}, remark)]];
  /** @param {DragEvent} event */
  const ondragstart = (event) => {
    event.dataTransfer?.setData("text/plain", name); // Firefox starts no drag without data
    if (!selected) loop.update(select, [id]);
  };
  return !id ? h("span", { class: "person" }, content) : h("button", {
    type: "button", class: "person", draggable: "true", "aria-pressed": selected, ondragstart,
    onclick: () => loop.update(toggleSelected, id),
  }, content);
}
