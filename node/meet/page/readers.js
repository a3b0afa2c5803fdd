// @ts-check
// The text of a transcript or of minutes, for reading on the page.
import { element } from "/assets/dom.js";
import { t } from "/assets/i18n.js";
import { formatDuration } from "./format.js";
import { resultLine } from "./polls/results.js";
import { speakerOf } from "./timeline.js";
import { box, hint } from "./widgets.js";

/** @import { Transcript } from "./timeline.js" */

/** @param {Transcript} transcript */
export function transcriptText({ segments, language = "" }) {
  if (!segments?.length) return hint(t("nothingSaid"));
  const list = element("ol", { className: "stack tight", role: "list" });
  for (const segment of segments) {
    list.append(element("li", {},
      element("p", { className: "hint" }, element("bdi", {}, speakerOf(segment)), ` ${formatDuration(segment.start)}`),
      segment.missing ? element("em", {}, t("notTranscribed"))
        : element("p", { lang: language, dir: "auto" }, segment.text)));
  }
  return list;
}

/**
 * @typedef {object} Minutes those of earlier releases have no times
 * @property {string} [language]
 * @property {string[]} [participants]
 * @property {string} summary
 * @property {string[] | null} decisions
 * @property {string[] | null} actions
 * @property {number[]} [decision_times]
 * @property {number[]} [action_times]
 * @property {{text: string, time: number}[]} [superseded]
 * @property {boolean} [unreconciled]
 * @property {number[]} [gaps]
 * @property {import("./polls/results.js").Result[]} [votes]
 */

/** @param {Minutes} minutes */
export function minutesText({ language: lang = "", superseded = [], ...minutes }) {
  /** @type {(title: string, lines: string[] | null, times?: number[]) => Node[]} */
  const section = (title, lines, times) => {
    const items = lines?.map((line, i) =>
      element("li", {}, times?.[i] ? `${line} (${formatDuration(times[i])})` : line));
    return items?.length ? [element("h4", {}, title), element("ul", { lang }, ...items)] : [];
  };
  return box("minutes", Boolean(minutes.gaps) && hint(t("minutesGaps")),
    Boolean(minutes.unreconciled) && hint(t("minutesUnreconciled")),
    ...section(t("minutesParticipants"), minutes.participants ? [minutes.participants.join(", ")] : null),
    element("h4", {}, t("minutesSummary")), element("p", { lang }, minutes.summary),
    ...section(t("polls"), minutes.votes?.map(resultLine) ?? null),
    ...section(t("minutesDecisions"), minutes.decisions, minutes.decision_times),
    ...section(t("minutesActions"), minutes.actions, minutes.action_times),
    ...section(t("minutesSuperseded"), superseded.map((s) => s.text), superseded.map((s) => s.time)));
}
