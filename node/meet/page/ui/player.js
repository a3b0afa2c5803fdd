// @ts-check
// The player of a recording, with its call's transcripts as subtitles.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { actionButton, box } from "../../../web/page/ui/widgets.js";

/** @typedef {import("../state/filecard.js").State["subtitles"]} Subtitles */

/**
 * The button and the video have the same ID, so that the focus passes from one to the other.
 * @param {import("../state/filecard.js").FileCard} card
 */
export function player(card) {
  const { editions, source, position, subtitles } = card.state, id = `player-${editions.original.id}`;
  const play = actionButton(card.feedback, t("play"), { id, class: "play", icon: "play" }, () => card.play());
  if (!source) return box("player", play);
  return box("player", h("video", {
    id, src: source, controls: true, autoplay: true, playsinline: true, "aria-label": t("kind_recording"),
    connect: (video) => { video.currentTime = position; },
    sync: (video) => showSubtitles(video, subtitles),
    onerror: (event) => card.playbackFailed(event.target.currentTime),
  }));
}

/** @type {WeakMap<HTMLVideoElement, {subtitles: Subtitles, track: TextTrack, cues: VTTCue[]}>} */
const shown = new WeakMap();

/**
 * A track cannot be removed from a video, so a corrected transcript replaces its cues.
 * @param {HTMLVideoElement} video
 * @param {Subtitles} subtitles
 */
function showSubtitles(video, subtitles) {
  const before = shown.get(video);
  if (before ? before.subtitles === subtitles : subtitles.length === 0) return;
  const track = before?.track ?? video.addTextTrack("captions", t("kind_transcript"), subtitles[0].language);
  if (!before) track.mode = "showing";
  const cues = subtitles.flatMap((part) => part.cues).map(({ start, end, text }) => new VTTCue(start, end, text));
  for (const cue of before?.cues ?? []) track.removeCue(cue);
  for (const cue of cues) track.addCue(cue);
  shown.set(video, { subtitles, track, cues });
}
