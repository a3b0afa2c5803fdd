// @ts-check
// Relates the decisions and actions of minutes to the transcript passages that they rest on.
import { editionsOf } from "./editions.js";

/** @import { Item, Segment } from "./timeline.js" */

/**
 * @typedef {object} Minutes stored ones may have no times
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
 * @typedef {object} Evidence the result of the server's checks of one entry
 * @property {number} [start] in seconds of the transcript, like end
 * @property {number} [end]
 * @property {string} [doubt] why the entry needs review; a later release may add reasons
 * @property {string[]} [unmatched] names, figures and dates that the transcript lacks
 */

/** @typedef {{start: number, end: number}} Span includes the segments that start within it */
/** @typedef {{text: string, time: number, span?: Span, doubt?: string, unmatched?: string[]}} Entry */

/**
 * @param {string} text
 * @param {number} time 0 if a host has added the entry
 * @param {Evidence} [evidence] stored minutes may have none
 * @returns {Entry}
 */
function entryOf(text, time = 0, evidence) {
  const { start, end, doubt, unmatched } = evidence ?? {};
  const located = start !== undefined || end !== undefined || time > 0;
  const from = start ?? time;
  return { text, time, span: located ? { start: from, end: end ?? from } : undefined, doubt, unmatched };
}

/**
 * Joins the parallel arrays of minutes.
 * @param {Minutes} minutes
 */
export function entriesOf(minutes) {
  /** @type {(texts: string[] | null, times?: number[], evidence?: Evidence[]) => Entry[]} */
  const join = (texts, times, evidence) => (texts ?? []).map((text, i) => entryOf(text, times?.[i], evidence?.[i]));
  return {
    decisions: join(minutes.decisions, minutes.decision_times, minutes.decision_evidence),
    actions: join(minutes.actions, minutes.action_times, minutes.action_evidence),
    superseded: (minutes.superseded ?? []).map(({ text, time }) => entryOf(text, time)),
  };
}

/**
 * @param {Minutes} minutes
 * @returns {Entry}
 */
export const summaryOf = ({ summary, summary_unmatched: unmatched }) =>
  entryOf(summary, 0, unmatched?.length ? { doubt: "unmatched", unmatched } : {});

/** @param {Minutes} minutes */
export const countDoubts = (minutes) =>
  [summaryOf(minutes), ...Object.values(entriesOf(minutes)).flat()].filter(({ doubt }) => doubt).length;

/**
 * Returns the segments of a span, and one more on each side. A host may have merged or removed them since.
 * @param {Segment[]} segments in order of their start
 * @param {Span} span
 * @returns {{before: Segment[], cited: Segment[], after: Segment[]}}
 */
export function excerpt(segments, { start, end }) {
  const earlier = segments.filter((segment) => segment.start < start).length;
  const merged = segments[earlier]?.start !== start && segments[earlier - 1]?.end > start;
  const first = merged ? earlier - 1 : earlier, next = segments.filter((segment) => segment.start <= end).length;
  return {
    before: segments.slice(Math.max(0, first - 1), first),
    cited: segments.slice(first, next),
    after: segments.slice(next, next + 1),
  };
}

/**
 * Returns the newest edition of the transcript from which minutes were written.
 * @param {Item} minutes of any edition
 * @param {Item[]} items of the meeting, or of a link, which shares editions without their original
 * @returns {Item | undefined}
 */
export function transcriptOf(minutes, items) {
  const id = (minutes.original ?? minutes.id).replace(/-minutes$/, "-transcript");
  // The second copy of minutes that two nodes have saved concurrently has another ID, but the same start.
  const original = items.find((item) => item.id === id) ??
    items.find(({ kind, edition, started }) => kind === "transcript" && !edition && started === minutes.started);
  return original ? editionsOf(original, items).shown : items.find((item) => item.original === id);
}
