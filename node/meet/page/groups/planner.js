// @ts-check
// The form with which a host opens groups during a call.
import { element } from "../../../web/page/dom.js";
import { t } from "../../../web/page/i18n.js";
import { randomText } from "../state/random.js";
import { KeyedList, box, button, choice, field, hint } from "../widgets.js";
import { defaultName, minutesInput, nameInput } from "./fields.js";
import { GROUP_LIMIT, Layout } from "./layout.js";

/** @import { Person } from "./groups.js" */

const MODES = ["random", "hand", "choose"];

export class Planner {
  #layout;
  #mode;
  /** @type {Person[]} */
  #people = [];
  #count = element("input", { id: "groups-count", type: "number", min: "1", max: String(GROUP_LIMIT), required: true });
  #names = box("stack tight");
  /** @type {KeyedList<{root: HTMLElement, select: HTMLSelectElement}>} */
  #seats = new KeyedList(element("ul", { className: "stack tight", role: "list" }), this.#count);
  #shuffle = button(t("groupsShuffle"), { id: "groups-shuffle", className: "small" }, () => this.#restart());

  /**
   * @param {import("../incall.js").Command} command
   * @param {import("../widgets.js").Feedback} feedback
   * @param {import("./layout.js").Plan} [plan]
   */
  constructor(command, feedback, plan) {
    this.#layout = new Layout(plan);
    this.#mode = !plan ? "random" : plan.choose ? "choose" : "hand";
    this.#count.value = String(plan?.groups.length ?? 2);
    this.#count.oninput = () => this.#count.validity.valid && this.#resize();
    const minutes = minutesInput("groups-minutes", plan?.minutes), nonce = randomText();
    const open = () => command("/groups/open", {
      groups: this.#layout.groups(), choose: this.#mode === "choose", minutes: Number(minutes.value), nonce,
    });
    const modes = MODES.map((value) => {
      const input = element("input", { type: "radio", name: "mode", value, checked: value === this.#mode });
      input.onchange = () => {
        this.#mode = value;
        if (value !== "hand") this.#restart();
        this.draw(this.#people);
      };
      return choice(input, t(`groups_${value}`), "");
    });
    const names = element("details", {}, element("summary", {}, t("groupNames")), this.#names);
    names.addEventListener("invalid", () => { names.open = true; }, { capture: true });
    this.root = feedback.form(open,
      box("pair", field(t("groupsCount"), this.#count), field(t("groupsMinutes"), minutes)),
      element("fieldset", {}, element("legend", {}, t("groupsMode")), box("choices", ...modes)),
      names, button(t("groupsOpen"), { id: "groups-open", className: "primary" }), hint(t("groupsOpenHint")),
      this.#shuffle, this.#seats.root);
    this.#resize();
  }

  #resize() {
    this.#layout.resize(Number(this.#count.value), defaultName);
    this.#names.replaceChildren(...this.#layout.names.map((name, i) => {
      const input = nameInput(i, name);
      input.oninput = () => {
        this.#layout.names[i] = input.value;
        this.draw(this.#people);
      };
      return input;
    }));
    if (this.#mode === "random") this.#layout.clear();
    this.draw(this.#people);
  }

  #restart() {
    this.#layout.clear();
    this.draw(this.#people);
  }

  /** @param {Person[]} people */
  draw(people) {
    this.#people = people;
    const movable = people.filter(({ id }) => id), { names } = this.#layout;
    const members = movable.filter(({ role }) => role !== "host" && role !== "cohost").map(({ id }) => id);
    if (this.#mode === "random") this.#layout.distribute(members, Math.random);
    this.#shuffle.hidden = this.#mode !== "random";
    // Callers cannot choose.
    const listed = movable.filter(({ role }) => this.#mode !== "choose" || role === "phone");
    const options = JSON.stringify(names);
    this.#seats.update(listed, ({ id, name }) => id + name + options, (person) => this.#seat(person))
      .forEach(({ select }, i) => {
        const index = this.#layout.groupOf(listed[i].id) + 1;
        if (select.selectedIndex !== index) select.selectedIndex = index;
      });
  }

  /** @param {Person} person */
  #seat({ id, name }) {
    const select = element("select", {}, ...[t("mainRoom"), ...this.#layout.names].map((text) => new Option(text)));
    select.onchange = () => this.#layout.assign(id, select.selectedIndex - 1);
    const label = element("label", { className: "pair" }, element("bdi", {}, name), select);
    return { select, root: element("li", {}, label) };
  }
}
