// @ts-check
// One recording, transcript or set of minutes, with its player or text.
import { element, icon } from "../../web/page/dom.js";
import { failure, language, t } from "../../web/page/i18n.js";
import { ApiError } from "./client/api.js";
import { editMinutes } from "./editors.js";
import { countDoubts } from "./state/evidence.js";
import { formatDate, formatDuration, formatSize, titleOf } from "./state/format.js";
import { MinutesProgress } from "./minutesprogress.js";
import { missingMedia } from "./missingmedia.js";
import { minutesText, transcriptText } from "./readers.js";
import { cues } from "./state/timeline.js";
import { editTranscript } from "./transcripteditor.js";
import { Feedback, box, confirmed, heading, hint } from "./widgets.js";

/** @import { Item, Transcript } from "./state/timeline.js" */
/** @import { Editions } from "./state/editions.js" */

/**
 * @typedef {object} Options
 * @property {boolean} expanded whether to show a text immediately
 * @property {() => Promise<void>} refresh reloads the list
 * @property {() => Item | undefined} [transcript] returns that of minutes; omitted if the reader has no access to it
 */

/** @type {Record<string, string>} */
const formatNames = { md: "Markdown", vtt: "WebVTT", odt: "ODT (LibreOffice, Word)" };

export class FileCard {
  #context;
  #feedback = new Feedback();
  /** @type {MinutesProgress | undefined} set while minutes are being written */
  progress;
  /** @type {HTMLVideoElement | undefined} */
  #video;
  /** @type {TextTrack | undefined} */
  #track;
  /** @type {FileCard[]} */
  #transcripts = [];
  /** @type {Set<string>} the IDs of the transcripts in the track */
  #subtitled = new Set();
  #findTranscript;
  /** @type {{key: string, transcript: Transcript} | undefined} */
  #cached;

  /**
   * @param {import("./state/context.js").Context & {client: import("./client/api.js").MeetingClient, meeting: {title: string, created: string}}} context
   * @param {Editions} editions
   * @param {Options} options
   */
  constructor(context, editions, { expanded, refresh, transcript }) {
    const { original: item, shown } = editions, { kind, state } = item;
    this.#context = context;
    this.#findTranscript = transcript;
    this.item = shown;
    const name = item.parts ? t("recordingPart", { part: item.part, parts: item.parts }) : t(`kind_${kind}`);
    const route = `/files/${encodeURIComponent(item.id)}`;
    const remove = async () => {
      if (!(await confirmed(t(`delete_${kind}`), t("deleteFileConsequence"), t("delete")))) return;
      await context.client.request("DELETE", route);
      await refresh();
      context.feedback.confirm(t("fileDeleted"));
    };
    const retryable = item.deletable && kind === "minutes" && state === "failed";
    const facts = [
      kind === "recording" && item.duration_s && formatDuration(item.duration_s),
      kind === "recording" && item.formats?.length && formatSize(item.formats[0].size),
      item.expires && t("keptUntil", { date: formatDate(item.expires) }),
    ];
    if (kind === "minutes" && (state === "processing" || editions.rewrite === "processing")) {
      this.progress = new MinutesProgress(item.id);
    }
    const content = state !== "ready"
      ? element("p", { className: state === "failed" || state === "missing" ? "alert" : "alert calm" }, t(retryable ? "minutesFailed" : `state_${state}`))
      : kind === "recording" ? this.#player() : this.#document(editions, expanded);
    const zone = new URLSearchParams({ zone: Intl.DateTimeFormat().resolvedOptions().timeZone });
    const exported = shown.export ? [{ format: "odt", url: `${shown.export}?${zone}` }] : [];
    const formats = [...exported, ...shown.formats ?? []];
    this.root = box("file card stack tight",
      box("row", box("emblem", icon(kind === "recording" ? "cam" : "document")), box("lines", heading("h3", name), hint(facts.filter(Boolean).join(" · ")))),
      content, missingMedia(item), state !== "ready" && this.progress?.root, this.#feedback.root,
      item.deletable && item.version && editions.rewrite !== "processing" && this.#review(editions, route, refresh),
      box("row",
        ...formats.map((format) => this.#downloadButton(name, format)),
        retryable && this.#feedback.button(t("retry"), { className: "retry tonal small" }, () => context.client.post(`${route}/retry`).then(refresh)),
        item.deletable && this.#feedback.button(t("delete"), { className: "delete plain caution small", icon: "trash", ariaLabel: t("actionOn", { action: t("delete"), name }) }, remove)));
    Object.assign(this.root.dataset, { kind, state, status: editions.status });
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

  async #json(item = this.item) {
    const file = item.formats?.find(({ format }) => format === "json");
    if (!file) throw new ApiError("unavailable");
    return (await this.#context.client.fetch("GET", file.url)).json();
  }

  /** Returns the transcript of minutes, with the corrections that it has now. */
  async #transcript() {
    const item = this.#findTranscript?.();
    if (!item) throw new ApiError("not_found");
    const key = `${item.id} ${item.version}`;
    if (this.#cached?.key !== key) this.#cached = { key, transcript: await this.#json(item) };
    return this.#cached.transcript;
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
      // The server's name for the file overrides this one, except after a failover.
      const href = await this.#source(`${url}${url.includes("?") ? "&" : "?"}language=${language}`);
      element("a", { href, download }).click();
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
   * @param {Editions} editions
   * @param {string} route
   * @param {() => Promise<void>} refresh
   */
  #review({ original: { kind }, version, status }, route, refresh) {
    const { client, session, feedback } = this.#context;
    /** @type {(action: string, body: object, done: string) => Promise<void>} */
    const post = async (action, body, done) => {
      await client.post(`${route}/${action}`, { version, ...body });
      await refresh();
      feedback.confirm(t(done));
    };
    /** @type {import("./editordialog.js").Save} */
    const save = (correction) => post("edit", correction, "changesSaved");
    const files = { client: this.#context.client, source: this.#source.bind(this) };
    const edit = async () => (kind === "minutes" ? editMinutes(await this.#json(), save, () => this.#transcript())
      : editTranscript(await this.#json(), save, files));
    const approve = async () => {
      const n = kind === "minutes" ? countDoubts(await this.#json()) : 0;
      const agreed = n === 0 || await confirmed(t("approveQuestion"), t("approveDoubts", { n }), t("approve_minutes"));
      if (agreed) await post("approve", {}, "approvedNow");
    };
    const rewrite = async () => {
      const agreed = await confirmed(t("rewriteQuestion"), t("rewriteConsequence"), t("rewrite"));
      if (agreed) await post("rewrite", {}, "rewriting");
    };
    return box("row",
      this.#feedback.button(t(`edit_${kind}`), { className: "edit tonal small" }, edit),
      status !== "approved" &&
        this.#feedback.button(t(`approve_${kind}`), { className: "approve tonal small", icon: "done" }, approve),
      kind === "minutes" && session.minutes &&
        this.#feedback.button(t("rewrite"), { className: "rewrite small" }, rewrite));
  }

  /**
   * @param {Editions} editions
   * @param {boolean} open
   */
  #document({ original, shown, status, outdated, rewrite }, open) {
    const minutes = original.kind === "minutes";
    const note = rewrite === "processing" ? "rewriting" : outdated ? "approvalOutdated" : `status_${status}`;
    return box("stack tight", element("p", { className: "alert calm" }, t(note)), this.progress?.root,
      rewrite === "failed" && element("p", { className: "alert" }, t("rewriteFailed")),
      this.#reader(shown, t(minutes ? "readMinutes" : "readTranscript"), open),
      shown !== original && this.#reader(original, t("readOriginal"), false));
  }

  /**
   * @param {Item} item
   * @param {string} label
   * @param {boolean} open
   */
  #reader(item, label, open) {
    const text = element("div", { className: "reader", tabIndex: 0, role: "group", ariaLabel: t(`kind_${item.kind}`) });
    const details = element("details", { open }, element("summary", {}, label), text);
    const layout = item.kind === "minutes" ? minutesText : transcriptText;
    const load = this.#findTranscript && (() => this.#transcript());
    const show = async () => text.append(layout(await this.#json(item), load));
    details.addEventListener("toggle", () => {
      if (details.open && !text.hasChildNodes()) this.#feedback.run(text, show);
    });
    return details;
  }
}
