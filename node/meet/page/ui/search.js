// @ts-check
// The search in a transcript: its controls, and the text with the hits marked.
import { t } from "../../../web/page/i18n.js";
import { h, memo } from "../../../web/page/ui/elements.js";
import { focus } from "../../../web/page/ui/render.js";
import { actionButton, box, hint, iconButton } from "../../../web/page/ui/widgets.js";
import { formatDuration } from "../state/format.js";
import { play } from "../state/playback.js";
import { currentHit, moveHit, setQuery } from "../state/search.js";
import { speakerOf } from "../state/timeline.js";
import { playerID } from "./player.js";
import { segmentItem, segmentList } from "./segmentlist.js";

/** @import { Hit, Search } from "../state/search.js" */

/**
 * @param {import("./filecard.js").FilesView} view
 * @param {string} id of the original transcript
 */
export function searchBar({ loop, feedbackOf }, id) {
  const { query = "", hits = [], current = 0, transcript } = loop.state.searches[id] ?? {};
  const { segment, place } = currentHit(loop.state, id) ?? {}, time = formatDuration(segment?.start ?? 0);
  const position = { position: current + 1, count: hits.length, name: segment && speakerOf(segment), time };
  const status = segment ? t("searchPosition", position) : transcript && query.trim() ? t("searchNothing") : "";
  /** @type {(name: string, label: string, step: 1 | -1) => import("../../../web/page/ui/elements.js").View} */
  const move = (name, label, step) => iconButton(name, label, {
    title: label, "aria-disabled": !segment || null, onclick: () => loop.update(moveHit, id, step),
  });
  /** @param {NonNullable<typeof place>} found */
  async function playHit({ recording, start }) {
    await loop.perform(play, recording, start);
    focus(playerID(recording));
  }
  return box("transcript-search",
    box("row",
      h("input", {
        id: `search-${id}`, role: "searchbox", value: query, autocomplete: "off", spellcheck: "false", dir: "auto",
        placeholder: t("searchTranscript"), "aria-label": t("searchTranscript"),
        oninput: (event) => loop.update(setQuery, id, event.target.value),
        onkeydown({ key, isComposing, shiftKey }) {
          if (key === "Enter" && !isComposing) loop.update(moveHit, id, shiftKey ? -1 : 1);
        },
      }),
      move("previous", t("searchPrevious"), -1), move("next", t("searchNext"), 1)),
    box("row spread",
      hint(status, { role: "status" }),
      place && actionButton(feedbackOf(id), t("playFrom", { time }),
        { key: "play-hit", class: "play-hit tonal small", icon: "play" }, () => playHit(place))));
}

/**
 * Scrolls only the text, because the page would take the search field out of view.
 * @param {HTMLElement} mark
 */
function reveal(mark) {
  const reader = /** @type {HTMLElement} */ (mark.closest(".reader"));
  reader.scrollTop += mark.getBoundingClientRect().top - reader.getBoundingClientRect().top - reader.clientHeight / 2;
}

/**
 * @param {string} text
 * @param {Hit[]} hits in it
 * @param {Hit} [current]
 */
const marked = (text, hits, current) => [
  text.slice(0, hits[0]?.from),
  hits.map((hit, i) => [
    h("mark", hit === current ? { key: `${hit.from}-${hit.to}`, "aria-current": true, connect: reveal } : {},
      text.slice(hit.from, hit.to)),
    text.slice(hit.to, hits[i + 1]?.from),
  ]),
];

/**
 * A transcript has thousands of segments, so only those whose marks have changed are drawn again.
 * @param {import("../state/timeline.js").Transcript} transcript
 * @param {Search} [search]
 */
export const searchedSegments = ({ segments, language }, search) => memo("segments", [segments, search], () => {
  /** @type {Hit[][]} */
  const bySegment = [], current = search?.hits[search.current];
  for (const hit of search?.hits ?? []) (bySegment[hit.segment] ??= []).push(hit);
  return segmentList((segments ?? []).map((segment, i) =>
    memo(String(i), [segment, bySegment[i]?.[0], current?.segment === i && current],
      () => segmentItem(segment, language, marked(segment.text, bySegment[i] ?? [], current)))));
});
