// @ts-check
// The text of a transcript or of minutes, for reading on the page.
import { t } from "../../../web/page/i18n.js";
import { h, memo } from "../../../web/page/ui/elements.js";
import { box, hint } from "../../../web/page/ui/widgets.js";
import { resultLine } from "../state/polls/results.js";
import { entriesOf, summaryOf } from "../state/evidence.js";
import { formatDuration } from "../state/format.js";
import { doubtMark, doubtNotice, excerptPanel, excerptToggle } from "./evidence.js";
import { segmentList } from "./segmentlist.js";

/** @import { Child } from "../../../web/page/ui/elements.js" */
/** @import { Entry, Minutes } from "../state/evidence.js" */
/** @import { Excerpts } from "../state/excerpts.js" */
/** @import { Transcript } from "../state/timeline.js" */

/** @param {import("../state/filecard.js").FileCard} card */
export const readers = (card) => card.state.readers.map(({ key, item: { kind }, open, content }, i) =>
  h("details", { open, ontoggle: (event) => card.toggle(key, event.target.open) },
    h("summary", {}, t(i > 0 ? "readOriginal" : kind === "minutes" ? "readMinutes" : "readTranscript")),
    h("div", { class: "reader", tabindex: 0, role: "group", "aria-label": t(`kind_${kind}`) }, content && (
      kind === "minutes" ? minutesText(/** @type {Minutes} */ (content), key, card.excerpts)
        : transcriptText(/** @type {Transcript} */ (content))))));

/** @param {Transcript} transcript */
const transcriptText = ({ segments, language }) =>
  (segments?.length ? memo("segments", [segments], () => segmentList(segments, language)) : hint(t("nothingSaid")));

/**
 * @param {Minutes} minutes
 * @param {string} version
 * @param {Excerpts} [excerpts] omitted if the reader has no access to the transcript
 */
function minutesText(minutes, version, excerpts) {
  const lang = minutes.language ?? "", entries = entriesOf(minutes);
  /** @type {(title: string, items: Child[]) => Child} */
  const section = (title, items) => items.length > 0 && [h("h4", {}, title), h("ul", {}, items)];
  /** @param {string} text */
  const plain = (text) => h("li", { lang }, text);
  /** @param {keyof typeof entries} name */
  const timed = (name) => entries[name].map((entry, i) => entryItem(entry, `${version} ${name} ${i}`, lang, excerpts));
  return box("minutes",
    doubtNotice(minutes),
    minutes.gaps && hint(t("minutesGaps")),
    minutes.unreconciled && hint(t("minutesUnreconciled")),
    section(t("minutesParticipants"), minutes.participants ? [plain(minutes.participants.join(", "))] : []),
    h("h4", {}, t("minutesSummary")), h("p", { lang }, minutes.summary), doubtMark(summaryOf(minutes)),
    section(t("polls"), (minutes.votes ?? []).map(resultLine).map(plain)),
    section(t("minutesDecisions"), timed("decisions")),
    section(t("minutesActions"), timed("actions")),
    section(t("minutesSuperseded"), timed("superseded")));
}

/**
 * @param {Entry} entry
 * @param {string} key
 * @param {string} lang
 * @param {Excerpts} [excerpts]
 */
function entryItem(entry, key, lang, excerpts) {
  const { text, span } = entry;
  const time = span && (excerpts ? excerptToggle(excerpts, key, span) : `(${formatDuration(span.start)})`);
  return h("li", {}, box("entry",
    h("p", {}, h("span", { lang }, text), " ", time),
    doubtMark(entry),
    span && excerpts && excerptPanel(excerpts, key)));
}
