// @ts-check
// Segments of a transcript, each with its speaker and time.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { formatDuration } from "../state/format.js";
import { speakerOf } from "../state/timeline.js";

/** @import { Segment } from "../state/timeline.js" */

/**
 * @param {Segment[]} segments
 * @param {string} [lang]
 * @param {Segment[]} [highlighted]
 */
export const segmentList = (segments, lang = "", highlighted = []) =>
  h("ol", { class: "stack tight", role: "list" }, segments.map((segment) => {
    const words = highlighted.includes(segment) ? h("mark", {}, segment.text) : segment.text;
    return h("li", {},
      h("p", { class: "hint" }, h("bdi", {}, speakerOf(segment)), ` ${formatDuration(segment.start)}`),
      segment.missing ? h("em", {}, t("notTranscribed")) : h("p", { lang, dir: "auto" }, words));
  }));
