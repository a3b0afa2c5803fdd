// @ts-check
// What differs in a webinar: who is on the stage, the line that explains it, and the audience's reactions.
import { byId, element } from "./dom.js";
import { reactionKeys, reactions } from "./floor.js";
import { number, t } from "./i18n.js";
import { showIndicator } from "./indicators.js";
import { Source } from "./client/messages.js";
import { mayPublish } from "./client/roster.js";

/** @typedef {import("./participants.js").Person} Person */

/** In ms: how long after the last reactions their totals start again from zero. */
const APPLAUSE_TIMEOUT = 4000;

/**
 * Returns "audience" or "presenter", or "" outside a webinar.
 * @param {Person | undefined} person
 * @returns {string}
 */
export const partOf = (person) => person?.attributes["maille.webinar"] ?? "";

/** @param {Person | undefined} person */
export const listens = (person) => partOf(person) === "audience" && !mayPublish(person, Source.MICROPHONE);

/**
 * The node counts an audience's reactions even while it may not send other data.
 * @param {Person | undefined} person
 */
export const mayReact = (person) => person?.permission?.canPublishData !== false || partOf(person) === "audience";

/**
 * Explains a webinar, and counts its audience.
 * @param {Person} self
 * @param {Person[]} people those that the page lists
 * @param {number} count all participants
 */
export function drawWebinar(self, people, count) {
  const speakers = people.filter((person) => !listens(person)).length, n = Math.max(count - speakers, 0);
  const audience = t("audienceOf", { n });
  const part = t(listens(self) ? "webinarListening" : "webinarSpeaking");
  showIndicator("webinar-line", partOf(self) ? `${part} ${audience}` : "", t("webinar"), number(n, 0));
  byId("empty-stage").hidden = speakers > 0;
}

/** Shows the totals that the node sends instead of a crowd's single reactions. */
export class Applause {
  /** @type {Map<string, number>} */
  #totals = new Map();
  #timer = 0;

  /** @param {Record<string, unknown>} counts by reaction */
  add(counts) {
    for (const [name, n] of Object.entries(counts)) {
      if (Object.hasOwn(reactions, name)) this.#totals.set(name, (this.#totals.get(name) ?? 0) + Number(n));
    }
    this.#draw();
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.clear(), APPLAUSE_TIMEOUT);
  }

  clear() {
    this.#totals.clear();
    this.#draw();
  }

  #draw() {
    byId("applause").replaceChildren(...[...this.#totals].map(([name, n]) => {
      const key = /** @type {keyof typeof reactions} */ (name), total = number(n, 0);
      return element("span", { role: "img", ariaLabel: `${t(reactionKeys[key])} ${total}` },
        `${reactions[key]} ${total}`);
    }));
  }
}

/**
 * Returns the JSON payload of a packet that the server itself has sent, or null.
 * @param {{participantIdentity: string, user?: {topic?: string, payload: Uint8Array}}} packet
 * @param {string} topic
 * @returns {any}
 */
export function fromServer({ participantIdentity, user }, topic) {
  if (participantIdentity || !user || (user.topic ?? "") !== topic) return null;
  try {
    return JSON.parse(new TextDecoder().decode(user.payload));
  } catch {
    return null;
  }
}
