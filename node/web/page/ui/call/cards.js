// @ts-check
// The cards above the tiles. Unlike a notice, a card stays while its condition lasts.
import { t } from "../../i18n.js";
import { dismissProblems, levelOf, problemsOf, saveBandwidth, silenceOf, unheardOf } from "../../state/problems.js";
import { windowChanged } from "../../state/room.js";
import { h } from "../elements.js";
import { focus } from "../render.js";
import { iconButton } from "../widgets.js";
import { keysCard } from "./encryption.js";

/** @import { Call } from "../../call.js" */
/** @import { Child, Props } from "../elements.js" */
/** @import { CallParts } from "./screen.js" */

/**
 * A card without text takes no space. Keep it in the list nevertheless, because a screen reader skips a live region
 * that appears together with its text.
 * @typedef {object} Card
 * @property {string} id of the paragraph with its text
 * @property {string} text
 * @property {import("../../state/problems.js").Level} level
 * @property {Props} live how screen readers get the text, such as {role: "status"}
 * @property {Child} [controls] are drawn while it has a text
 * @property {{label: string, run: () => unknown, subject?: string}} [answer] its main control, which picture-in-picture
 *   repeats. subject is as data-subject in clickguard.js.
 */

let lastPlace = 0;

/**
 * Returns the sync hook for an item of a flex container. One that appears goes after those that are shown, so that they
 * do not move under the mouse.
 * @param {boolean} shown
 */
export const keepsPlace = (shown) => (/** @type {HTMLElement} */ { style }) => {
  if (shown && !style.order) style.order = String(lastPlace += 1);
  else if (!shown && style.order) style.order = "";
};

/** @param {Call} call */
export const ownCards = (call) => [silenceCard(call), problemsCard(call), keysCard(call)];

/** @param {CallParts} parts */
export const featureCards = ({ cards = [] }) => cards.flatMap((card) => card || []);

/**
 * @param {Call} call
 * @param {CallParts} parts
 */
export function cardsView(call, parts) {
  /**
   * On a phone, an open panel leaves this much room for the cards.
   * @type {(cards: HTMLElement, signal: AbortSignal) => void}
   */
  const connect = (cards, signal) => {
    const sizes = new ResizeObserver(() => {
      call.update(windowChanged, { cardsHeight: cards.offsetHeight });
      // In this frame, or else the chat's field would jump. A whole draw could resize the cards again.
      document.getElementById("meeting")?.style.setProperty("--cards", `${cards.offsetHeight}px`);
    });
    sizes.observe(cards);
    signal.addEventListener("abort", () => sizes.disconnect());
  };
  return h("section", { id: "cards", "aria-label": t("notices"), connect },
    ownCards(call).map(cardView), h("div", { id: "cards-extra" }, featureCards(parts).map(cardView)));
}

/** @param {Card} card */
const cardView = ({ id, text, level, live, controls }) =>
  h("div", { key: id, class: "note", "data-level": text ? level : "", sync: keepsPlace(text !== "") },
    h("p", { id, ...live }, text), text && controls);

/**
 * @param {Call} call
 * @returns {Card}
 */
function silenceCard(call) {
  const key = silenceOf(call.state), label = t("enableSound");
  const run = () => {
    call.audio.enable();
    focus("grid");
  };
  const answer = key === "soundBlocked" || key === "audioElsewhere" ? { label, run } : undefined;
  return {
    id: "banner", text: key && t(key), level: levelOf([key]), live: { "aria-live": "assertive" }, answer,
    controls: answer && h("button", { id: "sound", type: "button", class: "primary", onclick: run }, label),
  };
}

/**
 * @param {Call} call
 * @returns {Card}
 */
function problemsCard(call) {
  const keys = problemsOf(call.state), unheard = unheardOf(call.state.room), level = levelOf(keys);
  return {
    id: "problems", text: [...keys.map((key) => t(key)), unheard].join(" ").trim(), live: { role: "alert" },
    level: level === "info" && unheard ? "wait" : level,
    controls: [
      keys.includes("poorConnection") && h("button", {
        id: "low-bandwidth-offer", type: "button", "data-focus-fallback": "more",
        onclick: () => call.update(saveBandwidth, true),
      }, t("lowBandwidthStart")),
      keys.length > 0
        && iconButton("close", t("dismiss"), { id: "problems-close", onclick: () => call.update(dismissProblems) }),
    ],
  };
}
