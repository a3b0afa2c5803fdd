// @ts-check
// Segments of a transcript, each with its speaker and time.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { formatDuration } from "../state/format.js";
import { speakerOf } from "../state/timeline.js";

/** @import { Child } from "../../../web/page/ui/elements.js" */

/**
 * @param {import("../state/timeline.js").Segment} segment
 * @param {string | undefined} lang
 * @param {Child} words its text, with any marks
 */
export const segmentItem = (segment, lang, words) => h("li", {},
  h("p", { class: "hint" }, h("bdi", {}, speakerOf(segment)), ` ${formatDuration(segment.start)}`),
  segment.missing ? h("em", {}, t("notTranscribed")) : h("p", { lang: lang ?? "", dir: "auto" }, words));

/** @param {Child[]} items from segmentItem */
export const segmentList = (items) => h("ol", { class: "stack tight", role: "list" }, items);
