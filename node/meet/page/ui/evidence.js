// @ts-check
// What the reader and the editor of minutes show beside an entry: why it needs review, and its passage.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { button, hint, icon } from "../../../web/page/ui/widgets.js";
import { countDoubts } from "../state/evidence.js";
import { excerptOf, toggleExcerpt } from "../state/excerpts.js";
import { formatDuration } from "../state/format.js";
import { segmentItem, segmentList } from "./segmentlist.js";

/** @import { Entry, Minutes, Span } from "../state/evidence.js" */
/** @import { Excerpt } from "../state/excerpts.js" */

/** @typedef {{loop: import("./filecard.js").FilesLoop, minutes: import("../state/timeline.js").Item}} Excerpts */

/** @param {Minutes} minutes */
export function doubtNotice(minutes) {
  const n = countDoubts(minutes);
  return n > 0 && h("p", { class: "doubts alert" }, t("doubtCount", { n }));
}

/** @param {Entry} entry has a doubt */
export function doubtText({ doubt, unmatched }) {
  if (doubt === "no_passage") return t("doubtNoPassage");
  if (doubt === "unconfirmed") return t("doubtUnconfirmed");
  if (doubt !== "unmatched" || !unmatched?.length) return t("doubtOther");
  // A line break must not split "15 000".
  return t("doubtUnmatched", { words: unmatched.join(", ").replace(/(?<=\d) (?=\d)/g, "\u00a0") });
}

/** @param {Entry} entry */
export const doubtMark = (entry) =>
  entry.doubt && h("p", { class: "doubt" }, icon("warning"), h("span", {}, doubtText(entry)));

/**
 * A button with the passage's time, which opens and closes the excerptPanel with the same key.
 * @param {Excerpts} excerpts
 * @param {string} key
 * @param {Span} span
 */
export function excerptToggle({ loop, minutes }, key, span) {
  const time = formatDuration(span.start), title = t("passageAt", { time });
  return button(time, {
    class: "show-passage tonal small", icon: "transcript", title,
    "aria-label": title, "aria-expanded": key in loop.state.excerpts,
  }, () => loop.update(toggleExcerpt, key, { minutes, span }));
}

/**
 * @param {Excerpts} excerpts
 * @param {string} key
 */
export function excerptPanel({ loop }, key) {
  const excerpt = excerptOf(loop.state, key);
  return h("div", { class: "excerpt", "aria-live": "polite" }, excerpt && excerptText(excerpt));
}

/** @param {Excerpt} excerpt */
function excerptText(excerpt) {
  if (excerpt.status === "loading") return hint(t("passageLoading"));
  if (excerpt.status === "failed") return h("p", { key: "failed", connect: revealEntry }, excerpt.reason);
  const { before, cited, after, language } = excerpt;
  const items = [...before, ...cited, ...after].map((segment) =>
    segmentItem(segment, language, cited.includes(segment) ? h("mark", {}, segment.text) : segment.text));
  return h("div", { class: "stack tight", connect: revealEntry },
    cited.length === 0 && hint(t("passageRemoved")), segmentList(items));
}

/** @param {HTMLElement} text scrolls into view, unless the user has moved on while it was loading */
function revealEntry(text) {
  const entry = text.closest(".entry");
  if (entry?.querySelector(".show-passage:focus")) entry.scrollIntoView({ block: "nearest" });
}
