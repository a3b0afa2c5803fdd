// @ts-check
// One recording, transcript or set of minutes, with its player or text.
import { element, icon } from "/assets/dom.js";
import { failure, t } from "/assets/i18n.js";
import { ApiError } from "./api.js";
import { formatDate, formatDuration, formatSize, titleOf } from "./format.js";
import { cues, speakerOf } from "./timeline.js";
import { Feedback, box, confirmed, heading, hint } from "./widgets.js";

/** @import { Item, Transcript } from "./timeline.js" */

/** @type {Record<string, string>} */
const formatNames = { md: "Markdown", vtt: "WebVTT" };

export class FileCard {
  #context;
  #feedback = new Feedback();
  /** @type {HTMLVideoElement | undefined} */
  #video;
  /** @type {TextTrack | undefined} */
  #track;
  /** @type {FileCard[]} */
  #transcripts = [];
  /** @type {Set<string>} the IDs of the transcripts in the track */
  #subtitled = new Set();

  /**
   * @param {import("./main.js").Context & {client: import("./api.js").MeetingClient, meeting: {title: string, created: string}}} context
   * @param {Item} item
   * @param {{expanded: boolean, refresh: () => Promise<void>}} options whether to show a text immediately, and how to reload the list
   */
  constructor(context, item, { expanded, refresh }) {
    this.#context = context;
    this.item = item;
    const { kind, state } = item;
    const name = t(`kind_${kind}`), route = `/files/${encodeURIComponent(item.id)}`;
    const remove = async () => {
      if (!(await confirmed(t(`delete_${kind}`), t("deleteFileConsequence"), t("delete")))) return;
      await context.client.request("DELETE", route);
      await refresh();
      context.shell.feedback.confirm(t("fileDeleted"));
    };
    const retryable = item.deletable && kind === "minutes" && state === "failed";
    const facts = [
      kind === "recording" && item.duration_s && formatDuration(item.duration_s),
      kind === "recording" && item.formats?.length && formatSize(item.formats[0].size),
      item.expires && t("keptUntil", { date: formatDate(item.expires) }),
    ];
    const content = state !== "ready"
      ? element("p", { className: state === "failed" || state === "missing" ? "alert" : "alert calm" }, t(retryable ? "minutesFailed" : `state_${state}`))
      : kind === "recording" ? this.#player() : this.#reader(name, expanded);
    this.root = box("file card stack tight",
      box("row", box("emblem", icon(kind === "recording" ? "cam" : "document")), box("lines", heading("h3", name), hint(facts.filter(Boolean).join(" · ")))),
      content, this.#feedback.root,
      box("row",
        ...(item.formats ?? []).map((format) => this.#downloadButton(name, format)),
        retryable && this.#feedback.button(t("retry"), { className: "retry tonal small" }, () => context.client.post(`${route}/retry`).then(refresh)),
        item.deletable && this.#feedback.button(t("delete"), { className: "delete plain caution small", icon: "trash", ariaLabel: t("actionOn", { action: t("delete"), name }) }, remove)));
    Object.assign(this.root.dataset, { kind, state });
  }

  /**
   * Returns a URL that the browser can load by itself. Media elements and downloads cannot send the pass that another
   * node needs, so after a failover the file is fetched first.
   * @param {string} path
   */
  async #source(path) {
    const { client, signal } = this.#context;
    await client.fetch("HEAD", path);
    if (!client.failedOver) return path;
    const url = URL.createObjectURL(await (await client.fetch("GET", path)).blob());
    signal.addEventListener("abort", () => URL.revokeObjectURL(url));
    return url;
  }

  async #json() {
    const file = this.item.formats?.find(({ format }) => format === "json");
    if (!file) throw new ApiError("unavailable");
    return (await this.#context.client.fetch("GET", file.url)).json();
  }

  /**
   * @param {string} name
   * @param {{format: string, url: string}} file
   */
  #downloadButton(name, { format, url }) {
    const label = formatNames[format] ?? format.toUpperCase();
    const description = t("downloadAs", { name, format: label });
    return this.#feedback.button(label, { className: "download small", icon: "download", ariaLabel: description, title: description }, async () => {
      const download = `${titleOf(this.#context.meeting)} - ${name} - ${this.item.started.slice(0, 10)}.${format}`;
      element("a", { href: await this.#source(url), download }).click();
    });
  }

  #player() {
    const play = this.#feedback.button(t("play"), { className: "play", icon: "play" }, async () => {
      const src = await this.#source(this.item.formats?.[0].url ?? "");
      const currentTime = this.#video?.currentTime ?? 0;
      const video = element("video", { src, currentTime, controls: true, autoplay: true, playsInline: true, ariaLabel: t("kind_recording") });
      video.addEventListener("error", () => {
        video.replaceWith(play);
        play.focus();
        this.#feedback.error(t("playbackFailed"));
      });
      play.replaceWith(video);
      video.focus();
      this.#video = video;
      this.#track = undefined;
      this.#subtitled.clear();
      this.setSubtitles(this.#transcripts);
    });
    return box("player", play);
  }

  /** @param {FileCard[]} transcripts loaded once the recording plays */
  setSubtitles(transcripts) {
    this.#transcripts = transcripts;
    const video = this.#video;
    if (!video) return;
    for (const card of transcripts.filter(({ item }) => !this.#subtitled.has(item.id))) {
      this.#subtitled.add(card.item.id);
      card.#json().then((/** @type {Transcript} */ transcript) => {
        if (video !== this.#video) return;
        this.#track ??= video.addTextTrack("captions", t("kind_transcript"), transcript.language);
        this.#track.mode = "showing";
        for (const { start, end, text } of cues(transcript, this.item)) this.#track.addCue(new VTTCue(start, end, text));
      }, (err) => this.#feedback.error(failure(err)));
    }
  }

  /**
   * @param {string} name
   * @param {boolean} open
   */
  #reader(name, open) {
    const minutes = this.item.kind === "minutes";
    const text = element("div", { className: "reader", tabIndex: 0, role: "group", ariaLabel: name });
    const details = element("details", { open }, element("summary", {}, t(minutes ? "readMinutes" : "readTranscript")), text);
    details.addEventListener("toggle", () => {
      if (details.open && !text.hasChildNodes()) this.#feedback.run(text, async () => text.append((minutes ? minutesText : transcriptText)(await this.#json())));
    });
    return box("stack tight", minutes && element("p", { className: "alert calm" }, t("machineWritten")), details);
  }
}

/** @param {Transcript} transcript */
function transcriptText({ segments, language = "" }) {
  if (!segments?.length) return hint(t("nothingSaid"));
  const list = element("ol", { className: "stack tight", role: "list" });
  for (const segment of segments) {
    list.append(element("li", {},
      element("p", { className: "hint" }, element("bdi", {}, speakerOf(segment)), ` ${formatDuration(segment.start)}`),
      segment.missing ? element("em", {}, t("notTranscribed")) : element("p", { lang: language, dir: "auto" }, segment.text)));
  }
  return list;
}

/**
 * @typedef {object} Minutes those of earlier releases have no times
 * @property {string} [language]
 * @property {string} summary
 * @property {string[] | null} decisions
 * @property {string[] | null} actions
 * @property {number[]} [decision_times]
 * @property {number[]} [action_times]
 * @property {{text: string, time: number}[]} [superseded]
 * @property {boolean} [unreconciled]
 * @property {number[]} [gaps]
 */

/** @param {Minutes} minutes */
function minutesText({ language: lang = "", superseded = [], ...minutes }) {
  /** @type {(title: string, lines: string[] | null, times?: number[]) => Node[]} */
  const section = (title, lines, times) => {
    const items = lines?.map((line, i) => element("li", {}, times ? `${line} (${formatDuration(times[i])})` : line));
    return items?.length ? [element("h4", {}, title), element("ul", { lang }, ...items)] : [];
  };
  return box("minutes", Boolean(minutes.gaps) && hint(t("minutesGaps")), Boolean(minutes.unreconciled) && hint(t("minutesUnreconciled")),
    element("h4", {}, t("minutesSummary")), element("p", { lang }, minutes.summary),
    ...section(t("minutesDecisions"), minutes.decisions, minutes.decision_times), ...section(t("minutesActions"), minutes.actions, minutes.action_times),
    ...section(t("minutesSuperseded"), superseded.map((s) => s.text), superseded.map((s) => s.time)));
}
