// @ts-check
// The text of a transcript or of minutes, for reading on the page.
import { element } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { entriesOf, summaryOf } from "./state/evidence.js";
import { doubtMark, doubtNotice, passageToggle } from "./evidenceview.js";
import { formatDuration } from "./state/format.js";
import { resultLine } from "./polls/results.js";
import { segmentList } from "./segmentlist.js";
import { box, hint } from "./widgets.js";

/** @import { Entry, Evidence } from "./state/evidence.js" */
/** @import { LoadTranscript } from "./evidenceview.js" */

/** @param {import("./state/timeline.js").Transcript} transcript */
export const transcriptText = ({ segments, language }) =>
  (segments?.length ? segmentList(segments, language) : hint(t("nothingSaid")));

/**
 * @typedef {object} Minutes those of earlier releases have no times
 * @property {string} [language]
 * @property {string[]} [participants]
 * @property {string} summary
 * @property {string[]} [summary_unmatched]
 * @property {string[] | null} decisions
 * @property {string[] | null} actions
 * @property {number[]} [decision_times]
 * @property {number[]} [action_times]
 * @property {Evidence[]} [decision_evidence]
 * @property {Evidence[]} [action_evidence]
 * @property {{text: string, time: number}[]} [superseded]
 * @property {boolean} [unreconciled]
 * @property {number[]} [gaps]
 * @property {import("./polls/results.js").Result[]} [votes]
 */

/**
 * @param {Entry} entry
 * @param {string} lang
 * @param {LoadTranscript} [load]
 */
function entryItem(entry, lang, load) {
  const { text, span } = entry, passage = span && load && passageToggle(span, load);
  const time = passage?.toggle ?? (span ? `(${formatDuration(span.start)})` : "");
  const line = element("p", {}, element("span", { lang }, text), " ", time);
  return element("li", {}, box("entry", line, doubtMark(entry), passage?.panel));
}

/**
 * @param {Minutes} minutes
 * @param {LoadTranscript} [load] omitted if the reader has no access to the transcript
 */
export function minutesText(minutes, load) {
  const lang = minutes.language ?? "", { decisions, actions, superseded } = entriesOf(minutes);
  /** @type {(title: string, items: Node[]) => Node[]} */
  const section = (title, items) => (items.length ? [element("h4", {}, title), element("ul", {}, ...items)] : []);
  /** @param {string} text */
  const plain = (text) => element("li", { lang }, text);
  /** @param {Entry} entry */
  const timed = (entry) => entryItem(entry, lang, load);
  return box("minutes", doubtNotice(minutes), Boolean(minutes.gaps) && hint(t("minutesGaps")),
    Boolean(minutes.unreconciled) && hint(t("minutesUnreconciled")),
    ...section(t("minutesParticipants"), minutes.participants ? [plain(minutes.participants.join(", "))] : []),
    element("h4", {}, t("minutesSummary")), element("p", { lang }, minutes.summary),
    doubtMark(summaryOf(minutes)),
    ...section(t("polls"), (minutes.votes ?? []).map(resultLine).map(plain)),
    ...section(t("minutesDecisions"), decisions.map(timed)),
    ...section(t("minutesActions"), actions.map(timed)),
    ...section(t("minutesSuperseded"), superseded.map(timed)));
}
