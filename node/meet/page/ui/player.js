// @ts-check
// The player of a recording, with its call's transcripts as subtitles.
import { t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { actionButton, box, button, hint } from "../../../web/page/ui/widgets.js";
import { documentOf, retryDocuments } from "../state/documents.js";
import { play, playbackFailed, subtitlesOf } from "../state/playback.js";
import { cues } from "../state/timeline.js";

/** @import { Playback } from "../state/playback.js" */
/** @import { Item, Transcript } from "../state/timeline.js" */

/**
 * The button and the video have the same ID, so that the focus passes from one to the other.
 * @param {Item} recording
 */
export const playerID = ({ id }) => `player-${id}`;

/**
 * @param {import("./filecard.js").FilesView} view
 * @param {Item} recording
 */
export function player({ loop, feedbackOf }, recording) {
  const id = playerID(recording), feedback = feedbackOf(recording.id), playback = loop.state.playback[recording.id];
  if (!playback?.source) {
    return [box("player", actionButton(feedback, t("play"), { id, class: "play", icon: "play" },
      () => loop.perform(play, recording)))];
  }
  const documents = subtitlesOf(loop.state, recording.id).map((item) => documentOf(loop.state, item));
  return [
    box("player", h("video", {
      id, src: playback.source, controls: true, autoplay: true, playsinline: true, "aria-label": t("kind_recording"),
      sync(video) {
        seek(video, playback.start);
        showSubtitles(video, recording, documents.flatMap(({ content }) => content ?? []));
      },
      onerror(event) {
        loop.update(playbackFailed, recording.id, event.target.currentTime);
        feedback.error(t("playbackFailed"));
      },
    })),
    documents.some(({ error }) => error) && box("row spread", hint(t("transcriptNotLoaded"), { role: "alert" }),
      button(t("retry"), { class: "small" }, () => loop.update(retryDocuments))),
  ];
}

/** @type {WeakMap<HTMLVideoElement, Playback["start"]>} */
const started = new WeakMap();

/**
 * @param {HTMLVideoElement} video
 * @param {Playback["start"]} start
 */
function seek(video, start) {
  if (started.get(video) === start) return;
  video.currentTime = start.position;
  if (started.has(video)) video.play().catch(() => {}); // the element reports an error of the media itself
  started.set(video, start);
}

/** @type {WeakMap<HTMLVideoElement, {transcripts: Transcript[], track: TextTrack, added: VTTCue[]}>} */
const shown = new WeakMap();

/**
 * A track cannot be removed from a video, so a corrected transcript replaces its cues.
 * @param {HTMLVideoElement} video
 * @param {Item} recording
 * @param {Transcript[]} transcripts
 */
function showSubtitles(video, recording, transcripts) {
  const before = shown.get(video), known = before?.transcripts ?? [];
  if (known.length === transcripts.length && known.every((transcript, i) => transcript === transcripts[i])) return;
  const track = before?.track ?? video.addTextTrack("captions", t("kind_transcript"), transcripts[0].language);
  if (!before) track.mode = "showing";
  const added = transcripts.flatMap((transcript) => cues(transcript, recording))
    .map(({ start, end, text }) => new VTTCue(start, end, text));
  for (const cue of before?.added ?? []) track.removeCue(cue);
  for (const cue of added) track.addCue(cue);
  shown.set(video, { transcripts, track, added });
}
