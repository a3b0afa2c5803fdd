// @ts-check
// What the reader and the editor of minutes show beside an entry: why it needs review, and its passage.
import { element, icon } from "../../web/page/dom.js";
import { failure, t } from "../../web/page/i18n.js";
import { codeOf } from "./client/api.js";
import { countDoubts, excerpt } from "./state/evidence.js";
import { formatDuration } from "./state/format.js";
import { segmentList } from "./segmentlist.js";
import { box, button, hint } from "./widgets.js";

/** @import { Entry, Span } from "./state/evidence.js" */
/** @import { Transcript } from "./state/timeline.js" */

/** @typedef {() => Promise<Transcript>} LoadTranscript rejects with the code "not_found" if it was deleted */

/** @param {import("./readers.js").Minutes} minutes */
export function doubtNotice(minutes) {
  const n = countDoubts(minutes);
  return n > 0 && element("p", { className: "doubts alert" }, t("doubtCount", { n }));
}

/** @param {Entry} entry */
function reasonOf({ doubt, unmatched }) {
  if (doubt === "no_passage") return t("doubtNoPassage");
  if (doubt === "unconfirmed") return t("doubtUnconfirmed");
  if (doubt !== "unmatched" || !unmatched?.length) return t("doubtOther");
  // A line break must not split "15 000".
  return t("doubtUnmatched", { words: unmatched.join(", ").replace(/(?<=\d) (?=\d)/g, "\u00a0") });
}

/** @param {Entry} entry */
export const doubtMark = (entry) =>
  Boolean(entry.doubt) && element("p", { className: "doubt" }, icon("warning"), element("span", {}, reasonOf(entry)));

/**
 * @param {Span} span
 * @param {LoadTranscript} load
 */
async function passage(span, load) {
  try {
    const { segments, language } = await load(), { before, cited, after } = excerpt(segments ?? [], span);
    return box("stack tight", cited.length === 0 && hint(t("passageRemoved")),
      segmentList([...before, ...cited, ...after], language, new Set(cited)));
  } catch (err) {
    const deleted = codeOf(err) === "not_found";
    return element("p", {}, deleted ? t("transcriptDeleted") : `${t("transcriptNotLoaded")} ${failure(err)}`);
  }
}

/**
 * Returns a button with the passage's time, and the panel that it opens and closes.
 * @param {Span} span
 * @param {LoadTranscript} load
 */
export function passageToggle(span, load) {
  const time = formatDuration(span.start), label = t("passageAt", { time });
  const panel = element("div", { className: "excerpt", ariaLive: "polite" });
  const appearance = { className: "show-passage tonal small", icon: "transcript", ariaLabel: label, title: label };
  const toggle = button(time, appearance, async () => {
    const opens = toggle.ariaExpanded === "false";
    toggle.ariaExpanded = String(opens);
    panel.replaceChildren();
    if (!opens) return;
    const placeholder = panel.appendChild(hint(t("passageLoading")));
    // This does nothing if the panel was closed in the meantime.
    placeholder.replaceWith(await passage(span, load));
    if (document.activeElement === toggle) panel.parentElement?.scrollIntoView({ block: "nearest" });
  });
  toggle.ariaExpanded = "false";
  return { toggle, panel };
}
