// @ts-check
// The screen on which a host assigns people: a column for each room. The host selects names and then a room, or drags
// a name there.
import { t } from "../../../../web/page/i18n.js";
import { Store } from "../../../../web/page/state/store.js";
import { h } from "../../../../web/page/ui/elements.js";
import { box, button, hint } from "../../../../web/page/ui/widgets.js";

/** @import { Child } from "../../../../web/page/ui/elements.js" */
/** @import { Person } from "../../state/groups/groups.js" */

/**
 * @typedef {object} Column
 * @property {string} key
 * @property {string} name
 * @property {Child} [title] replaces the name as its heading
 * @property {Person[]} people
 * @property {(ids: string[]) => unknown} receive
 */

/**
 * @typedef {object} SelectionState
 * @property {string[]} ids of the people whom the host is about to move
 */

/** @extends {Store<SelectionState>} */
export class Selection extends Store {
  constructor() {
    super({ ids: [] });
  }

  /** @param {string} id */
  toggle(id) {
    const { ids } = this.state;
    this.set({ ids: ids.includes(id) ? ids.filter((other) => other !== id) : [...ids, id] });
  }

  /** Returns the selection, and ends it. */
  take() {
    const { ids } = this.state;
    this.set({ ids: [] });
    return ids;
  }
}

/**
 * @param {Column[]} columns
 * @param {Selection} selection
 */
export const roomColumns = (columns, selection) => [
  hint(selection.state.ids.length ? t("groupsSelected", { n: selection.state.ids.length }) : t("groupsAssignHint"),
    { role: "status" }),
  box("rooms", columns.map((column) => columnView(column, selection))),
];

/**
 * The button keeps its place while nobody is selected, so that the names do not move.
 * @param {Column} column
 * @param {Selection} selection
 */
function columnView({ key, name, title, people, receive }, selection) {
  const idle = selection.state.ids.length === 0;
  /** @param {Event} event */
  const drop = (event) => {
    event.preventDefault();
    if (selection.state.ids.length > 0) receive(selection.take());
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
    people.map((person) => h("li", { key: `${person.id} ${person.name}` }, chip(person, selection)))));
}

/**
 * @param {Person} person
 * @param {Selection} selection
 */
function chip({ id, name, role, stays, interpreter, party }, selection) {
  const selected = selection.state.ids.includes(id);
  const remark = [
    interpreter ? t("groupsInterpreter") : party && t("groupsWithInterpreter"),
    (role === "host" || role === "cohost") && t("markHost"), stays && t(`stays_${stays}`),
  ].filter(Boolean).join(" · ");
  const content = [h("bdi", {}, name), remark && [" ", h("small", {}, remark)]];
  /** @param {DragEvent} event */
  const ondragstart = (event) => {
    event.dataTransfer?.setData("text/plain", name); // Firefox starts no drag without data
    if (!selected) selection.set({ ids: [id] });
  };
  return !id ? h("span", { class: "person" }, content) : h("button", {
    type: "button", class: "person", draggable: "true", "aria-pressed": selected, ondragstart,
    onclick: () => selection.toggle(id),
  }, content);
}
