// @ts-check
// Shows and announces raised hands.
import { hands } from "./floor.js";
import { number, t } from "./i18n.js";
import { showIndicator } from "./indicators.js";
import { partOf } from "./webinar.js";

/** @typedef {import("./participants.js").Person} Person */

/** Names in the indicator's sentence, and in a notice. */
const LISTED_LIMIT = 8, ANNOUNCED_LIMIT = 3;

/**
 * A webinar's audience is not told of each other's hands, so its pages cannot number them.
 * @param {Person} self
 */
export const knowsAllHands = (self) => partOf(self) !== "audience";

export class RaisedHands {
  /** @type {Set<string> | undefined} identities */
  #known;
  #call;

  /** @param {{notice: (text: string) => void, cue: (name: "hand") => void}} call */
  constructor(call) {
    this.#call = call;
  }

  /** Makes the next hands old ones, as they are in a room that the user has just entered. */
  reset() { this.#known = undefined; }

  /**
   * @param {Person[]} people
   * @param {Person} self
   */
  draw(people, self) {
    /** @type {Person[]} */
    const queue = hands(people);
    if (!knowsAllHands(self)) {
      showIndicator("hands", self.hand ? t("ownHandQueued") : "");
    } else {
      const names = queue.slice(0, LISTED_LIMIT).map(({ name }, i) => `${i + 1}. ${name}`).join(", ");
      const sentence = queue.length ? t("handsUp", { names: queue.length > LISTED_LIMIT ? `${names}…` : names }) : "";
      showIndicator("hands", sentence, queue[0]?.shortName, number(queue.length, 0));
    }
    const fresh = queue.filter(({ identity }) => this.#known && !this.#known.has(identity));
    this.#known = new Set(queue.map(({ identity }) => identity));
    const others = fresh.filter((person) => person !== self).slice(0, ANNOUNCED_LIMIT).map(({ name }) => name);
    if (!others.length) return;
    this.#call.cue("hand");
    this.#call.notice(others.map((name) => t("raised", { name })).join(". "));
  }
}
