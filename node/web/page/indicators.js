// @ts-check
// The indicators in the call's header. Each is an icon with a short label, and has a sentence for those who ask.
import { byId, element, fold, icon, queueUp, setChildren } from "./dom.js";
import { put } from "./tile.js";

/** @type {Record<string, string>} by the ID of the indicator */
const ICONS = {
  recording: "recorder", transcribing: "subtitles", "speech-trouble": "warning", "webinar-line": "people",
  hands: "hand",
};

/** @type {Map<string, HTMLElement>} the sentences in the popover, by the ID of their indicator */
const explanations = new Map();

/**
 * @param {string} id
 * @param {string} sentence "" hides the indicator
 * @param {string} [label] shown if there is room
 * @param {string} [count] always shown
 */
export function showIndicator(id, sentence, label = "", count = "") {
  const indicator = byId(id), { dataset } = indicator;
  if (indicator.textContent === sentence && dataset.label === label && dataset.count === count) return;
  if (!sentence && indicator === document.activeElement) byId("meeting-name").focus();
  indicator.replaceChildren(...sentence ? [icon(ICONS[id]), element("span", { className: "quiet" }, sentence)] : []);
  indicator.title = sentence;
  Object.assign(dataset, { label, count });
  queueUp(indicator, Boolean(sentence));

  const explanation = explanations.get(id) ?? element("li", {}, icon(ICONS[id]), element("span"));
  explanations.set(id, explanation);
  put(explanation.lastElementChild, sentence);
  const shown = [...explanations.values()].filter(({ textContent }) => textContent);
  setChildren(byId("status-list"), shown, byId("status"));
  if (!shown.length) fold(byId("status"));
}
