// @ts-check
// The participant list: search, roles, and the actions on each participant.
import { drawAvatar } from "./avatar.js";
import { byId, element, icon, setChildren } from "./dom.js";
import { language, number, t } from "./i18n.js";
import { caption, marks } from "./names.js";
import { hasRoomMicrophone } from "./roommicrophone.js";
import { microphoneOff } from "./client/roster.js";
import { put } from "./tile.js";
import { listens, partOf } from "./webinar.js";

/**
 * @typedef {object} Person an entry of the roster
 * @property {string} identity
 * @property {string} name
 * @property {string} shortName the name without a guest's suffix, for places that show the role separately
 * @property {"host" | "cohost" | ""} role
 * @property {boolean} guest
 * @property {boolean} phone
 * @property {boolean} interpreter of sign language
 * @property {Record<string, string>} attributes
 * @property {{canPublish: boolean, canPublishData: boolean, canPublishSources: number[]}} [permission]
 * @property {Map<string, {sid: string, type: number, source: number, muted: boolean}>} tracks
 * @property {number} hand when the hand was raised, in Unix ms, or 0
 * @property {boolean} speaking
 * @property {number} level
 *
 * @typedef {{label: string, run: () => unknown, danger?: boolean, direct?: boolean}} Action a direct one is in the
 *   participant's row instead of its menu
 */

/** @param {string} text */
const fold = (text) => text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase();

/**
 * Returns the participants whose name or role contains every word of the query, ignoring case and accents. The user
 * comes first, then raised hands in order, then hosts, then the others by name.
 * @param {Person[]} people
 * @param {string} me the user's identity
 * @param {string} query
 * @returns {Person[]}
 */
export function search(people, me, query) {
  const words = fold(query).split(/\s+/).filter(Boolean), { compare } = new Intl.Collator(language, { numeric: true });
  /** @param {Person} p */
  const rank = (p) => [p.identity === me, p.hand, p.role, true].findIndex(Boolean);
  return people.filter((p) => words.every((word) => fold(`${p.shortName} ${marks(p)}`).includes(word)))
    .sort((a, b) => rank(a) - rank(b) || a.hand - b.hand || compare(a.shortName, b.shortName));
}

/** The lists of a webinar's hosts. Everyone else has only the first, without its heading. */
const LISTS = ["stage", "hands", "audience"];

/** @param {Person} person in a webinar */
export const listOf = (person) => (!listens(person) ? "stage" : person.hand ? "hands" : "audience");

export class ParticipantList {
  #lists = LISTS.map((name) => {
    const title = element("h3", { id: `people-${name}-title`, hidden: true });
    return { name, title, rows: element("ul", { id: `people-${name}`, role: "list" }) };
  });
  /** @type {Map<string, Row>} by identity */
  #rows = new Map();
  #expanded = ""; // identity whose actions are shown
  #query = /** @type {HTMLInputElement} */ (byId("people-search"));
  #actions;
  #redraw;

  /**
   * @param {(person: Person) => Action[]} actions
   * @param {() => void} redraw
   * @param {AbortSignal} signal aborts when the call ends
   */
  constructor(actions, redraw, signal) {
    this.#actions = actions;
    this.#redraw = redraw;
    this.#query.addEventListener("input", redraw, { signal });
    byId("people-list").replaceChildren(...this.#lists.flatMap(({ title, rows }) => [title, rows]));
    signal.addEventListener("abort", () => {
      this.#query.value = "";
      byId("people-list").replaceChildren();
    });
  }

  /**
   * @param {Person[]} people
   * @param {Person} self
   * @param {number} count includes those that a short roster omits
   */
  draw(people, self, count) {
    put(byId("people-count"), String(count));
    if (byId("people").hidden) return;
    const found = search(people, self.identity, this.#query.value), split = partOf(self) === "presenter";
    this.#rows = new Map(found.map((person) => {
      const { identity } = person, row = this.#rows.get(identity) ?? new Row(() => this.#toggle(identity));
      row.draw(person, person === self, this.#actions(person), identity === this.#expanded);
      return [identity, row];
    }));
    const focused = /** @type {HTMLElement} */ (document.activeElement);
    const hadFocus = byId("people-list").contains(focused);
    for (const { name, title, rows } of this.#lists) {
      const members = found.filter((person) => (split ? listOf(person) : "stage") === name);
      title.hidden = !split;
      rows.hidden = !members.length;
      rows.setAttribute("aria-labelledby", split ? title.id : "people-title");
      put(title, t(`list_${name}`, { n: number(members.length, 0) }));
      setChildren(rows, members.flatMap(({ identity }) => this.#rows.get(identity)?.element ?? []), this.#query);
    }
    if (hadFocus && focused.isConnected) focused.focus({ preventScroll: true }); // its row may have changed lists
    put(byId("people-found"), this.#query.value ? t(found.length ? "found" : "noneFound", { n: found.length }) : "");
  }

  /** @param {string} identity */
  #toggle(identity) {
    this.#expanded = this.#expanded === identity ? "" : identity;
    this.#redraw();
  }
}

class Row {
  #face = element("span", { className: "avatar", ariaHidden: "true" });
  #name = element("span", { className: "who" });
  #marks = element("span", { className: "mark" });
  #state = element("span", { className: "quiet" });
  #hand = element("span", { className: "raised" }, icon("hand"));
  #muted = element("span", { className: "silent" }, icon("mic-off"));
  #toggle = element("button", { type: "button", className: "icon" }, icon("more"));
  #menu = element("div", { className: "actions" });
  /** @type {Map<string, HTMLButtonElement>} by label */
  #buttons = new Map();
  #direct = element("span", { className: "direct" });
  element = element("li", {}, this.#face, element("p", {}, this.#name, " ", this.#marks, this.#state), this.#hand,
    this.#muted, this.#direct, this.#toggle, this.#menu);

  /** @param {() => void} onToggle */
  constructor(onToggle) {
    this.#toggle.addEventListener("click", onToggle);
  }

  /**
   * @param {Person} person
   * @param {boolean} mine
   * @param {Action[]} actions
   * @param {boolean} expanded
   */
  draw(person, mine, actions, expanded) {
    const muted = microphoneOff(person) && !listens(person);
    drawAvatar(this.#face, person.shortName);
    put(this.#name, caption(person.shortName, false, mine));
    const shared = hasRoomMicrophone(person) && t("markRoomMicrophone");
    put(this.#marks, [marks(person), shared].filter(Boolean).join(" · "));
    put(this.#state, [person.hand && t("handRaised"), muted && t("micOff")].filter(Boolean).map((text) => `, ${text}`).join(""));
    this.#hand.hidden = !person.hand;
    this.#muted.hidden = !muted;
    this.element.classList.toggle("speaking", person.speaking);
    this.#toggle.ariaLabel = t("actionsFor", { name: person.name });
    const direct = actions.filter((action) => action.direct), others = actions.filter((action) => !action.direct);
    const menu = expanded ? others : [];
    this.#toggle.hidden = !others.length;
    this.#toggle.ariaExpanded = String(menu.length > 0);
    this.#buttons = new Map([...direct, ...menu].map((action) => [action.label, this.#button(action, person.name)]));
    const buttons = [...this.#buttons.values()];
    setChildren(this.#direct, buttons.slice(0, direct.length), this.#toggle);
    setChildren(this.#menu, buttons.slice(direct.length), this.#toggle);
  }

  /**
   * @param {Action} action
   * @param {string} name of the participant
   */
  #button({ label, run, danger, direct }, name) {
    const button = this.#buttons.get(label) ?? element("button", { type: "button", className: danger ? "danger" : "" }, label);
    if (direct) button.ariaLabel = t("actionOn", { action: label, name });
    button.onclick = () => {
      this.#toggle.focus(); // a dialog that the action opens returns the focus here
      if (!direct) this.#toggle.click();
      run();
    };
    return button;
  }
}
