// @ts-check
// The open groups. Participants can only choose one; hosts also see who is where, and run the groups.
import { element } from "../../../web/page/dom.js";
import { t } from "../../../web/page/i18n.js";
import { put } from "../../../web/page/tile.js";
import { Feedback, KeyedList, box, button, field, heading, hint, openDialog } from "../widgets.js";
import { minutesInput } from "./fields.js";

/** @import { Group, Person, View } from "./groups.js" */

/** In characters, as on the server. */
const MESSAGE_LIMIT = 500;
/** In seconds: the time to finish a sentence before the groups close. */
const WARNING_TIME = 60;

export class Board {
  #command;
  #feedback;
  #fallback;
  #controls;
  #incomplete = hint(t("groupsIncomplete"));
  /** @type {Group[]} */
  #rooms = [];
  /** @type {KeyedList<ReturnType<Board["section"]>>} */
  #sections;

  /**
   * @param {import("../incall.js").Command} command
   * @param {import("../sidepanel.js").SidePanel} panel
   */
  constructor(command, { feedback, title }) {
    this.#command = command;
    this.#feedback = feedback;
    this.#fallback = title;
    this.#sections = new KeyedList(box("stack tight"), title);
    const text = element("input", { id: "groups-text", required: true, maxLength: MESSAGE_LIMIT, autocomplete: "off" });
    const minutes = minutesInput("groups-timer-minutes");
    /** @param {number} seconds */
    const setTimer = (seconds) => command("/groups/timer", { seconds });
    this.#controls = box("stack tight",
      feedback.form(() => command("/groups/message", { text: text.value }).then(() => { text.value = ""; }),
        field(t("groupsMessage"), text, button(t("send"), { id: "groups-send", className: "small" }))),
      feedback.form(() => setTimer(60 * Number(minutes.value)),
        field(t("groupsMinutesLeft"), minutes, button(t("groupsSetTimer"), { id: "groups-set", className: "small" }))),
      box("row fill",
        feedback.button(t("groupsEndSoon"), { id: "groups-end-soon", className: "small" },
          () => setTimer(WARNING_TIME)),
        feedback.button(t("groupsEnd"), { id: "groups-end", className: "small caution" },
          () => command("/groups/close"))),
      this.#incomplete);
    this.root = box("stack tight", this.#controls, this.#sections.root);
  }

  /**
   * @param {View} view
   * @param {boolean} moderates
   */
  draw({ groups, own, may_choose: mayChoose, people = [], incomplete }, moderates) {
    this.#controls.hidden = !moderates;
    this.#incomplete.hidden = !incomplete;
    this.#rooms = [{ id: "", name: t("mainRoom") }, ...groups];
    this.#sections.update(this.#rooms, ({ id }) => id, (room) => this.section(room)).forEach((section, i) => {
      const { id, name, help } = this.#rooms[i], present = people.filter((person) => person.in === id);
      put(section.title, moderates ? `${name} (${present.length})` : name);
      const notes = [id === own && t("groupsYouAreHere"), help && t("groupsHelpAsked")];
      put(section.status, notes.filter(Boolean).join(" "));
      section.status.hidden = !section.status.textContent;
      section.enter.hidden = id === own || !mayChoose;
      section.people.update(present, (p) => [p.id, p.name, p.role, p.stays].join(), (p) => this.#row(p));
    });
  }

  /**
   * @private
   * @param {Group} room
   */
  section({ id, name }) {
    const title = heading("h3", name), status = hint("");
    const people = new KeyedList(element("ul", { className: "stack tight", role: "list" }), this.#fallback);
    const ariaLabel = t("actionOn", { action: t("groupsEnter"), name });
    const enter = this.#feedback.button(t("groupsEnter"), { className: "enter tonal small", ariaLabel },
      () => this.#command("/groups/choose", { group: id }));
    const root = box("part stack tight", box("row spread", title, enter), status, people.root);
    return { title, status, enter, people, root };
  }

  /** @param {Person} person */
  #row(person) {
    const { id, name, stays } = person, ariaLabel = t("actionOn", { action: t("groupsMove"), name });
    const move = button(t("groupsMove"), { className: "move plain small", ariaLabel }, () => this.#askWhere(person));
    const text = box("lines", element("bdi", {}, name), stays && hint(t(`stays_${stays}`)));
    return { root: element("li", { className: "row spread" }, text, id ? move : "") };
  }

  /** @param {Person} person */
  #askWhere({ id, name, in: current }) {
    const feedback = new Feedback(), others = this.#rooms.filter((room) => room.id !== current);
    const select = element("select", { id: "groups-destination" }, ...others.map((r) => new Option(r.name, r.id)));
    const move = () => this.#command("/groups/assign", { identity: id, group: select.value }).then(() => {
      dialog.close();
      this.#fallback.focus(); // the person's row is about to go
    });
    const dialog = openDialog(t("actionOn", { action: t("groupsMove"), name }), feedback.root,
      feedback.form(move, field(t("groupsDestination"), select), box("row end",
        button(t("cancel"), {}, () => dialog.close()),
        button(t("groupsMove"), { id: "groups-move", className: "primary" }))));
  }
}
