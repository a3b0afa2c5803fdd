// @ts-check
// Segments of a transcript, each with its speaker and time.
import { element } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { formatDuration } from "./state/format.js";
import { speakerOf } from "./state/timeline.js";

/** @import { Segment } from "./state/timeline.js" */

/**
 * @param {Segment[]} segments
 * @param {string} [lang]
 * @param {Set<Segment>} [highlighted]
 */
export function segmentList(segments, lang = "", highlighted) {
  const list = element("ol", { className: "stack tight", role: "list" });
  for (const segment of segments) {
    const words = highlighted?.has(segment) ? element("mark", {}, segment.text) : segment.text;
    list.append(element("li", {},
      element("p", { className: "hint" }, element("bdi", {}, speakerOf(segment)), ` ${formatDuration(segment.start)}`),
      segment.missing ? element("em", {}, t("notTranscribed")) : element("p", { lang, dir: "auto" }, words)));
  }
  return list;
}
