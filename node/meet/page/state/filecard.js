// @ts-check
// One recording, transcript or set of minutes: what the user has opened of it, and what a host can do with it.
import { failure, language, t } from "../../../web/page/i18n.js";
import { Feedback } from "../../../web/page/state/feedback.js";
import { Store } from "../../../web/page/state/store.js";
import { ApiError } from "../client/api.js";
import { readDocument, sourceOf } from "../client/files.js";
import { countDoubts } from "./evidence.js";
import { Excerpts } from "./excerpts.js";
import { titleOf } from "./format.js";
import { cues } from "./timeline.js";

/** @import { MeetingClient } from "../client/api.js" */
/** @import { Context } from "./context.js" */
/** @import { Editions } from "./editions.js" */
/** @import { Minutes } from "./evidence.js" */
/** @import { Item, Transcript } from "./timeline.js" */

/**
 * @typedef {Context & {client: MeetingClient, meeting: {title: string, created: string}}} FileContext
 *
 * @typedef {object} Options
 * @property {boolean} expanded whether to show a text immediately
 * @property {() => Promise<void>} [refresh] reloads the list after a host's action
 * @property {(minutes: Item) => Item | undefined} [transcript] omitted if the reader has no access to it
 *
 * @typedef {object} Reader one version of a document
 * @property {string} key
 * @property {Item} item
 * @property {boolean} open
 * @property {Transcript | Minutes} [content] loaded when it is first opened
 *
 * @typedef {object} State
 * @property {Editions} editions
 * @property {Reader[]} readers the newest text, and then the original if that differs
 * @property {string} source of the recording; "" until the user plays it
 * @property {number} position in seconds, from which it plays
 * @property {{language?: string, cues: ReturnType<typeof cues>}[]} subtitles one for each transcript of the call
 */

/** @param {Item} item */
const versionKey = ({ id, version }) => `${id} ${version}`;

/**
 * A text that has changed is read again, and stays open or closed.
 * @param {State} state
 * @param {Editions} editions
 * @param {boolean} expanded
 */
function listed(state, editions, expanded) {
  const { original, shown } = editions, before = state.readers, ready = original.state === "ready";
  const texts = ready && original.kind !== "recording" ? [...new Set([shown, original])] : [];
  state.editions = editions;
  state.readers = texts.map((item, i) => {
    const key = versionKey(item), content = before[i]?.key === key ? before[i].content : undefined;
    return { key, item, content, open: before[i]?.open ?? (i === 0 && expanded) };
  });
  if (!ready) state.source = "";
}

/**
 * @param {State} state
 * @param {string} key
 * @param {Partial<Reader>} changes
 */
function changeReader(state, key, changes) {
  state.readers = state.readers.map((reader) => (reader.key === key ? { ...reader, ...changes } : reader));
}

/** @param {Item} item */
export const nameOfFile = ({ kind, part, parts }) => (parts ? t("recordingPart", { part, parts }) : t(`kind_${kind}`));

/** @extends {Store<State>} */
export class FileCard extends Store {
  feedback = new Feedback();
  #options;
  /** @type {Item[]} of the call */
  #transcripts = [];
  /** The versions of the transcripts from which the subtitles were last requested. */
  #subtitled = "";
  /** @type {{key: string, transcript: Transcript} | undefined} */
  #cached;

  /**
   * @param {FileContext} context
   * @param {Editions} editions
   * @param {Options} options
   */
  constructor(context, editions, options) {
    super({ editions, readers: [], source: "", position: 0, subtitles: [] });
    this.context = context;
    this.#options = options;
    this.excerpts = options.transcript && new Excerpts(() => this.transcript());
  }

  /**
   * Takes the file from a new list, and loads what is open of it and has changed.
   * @param {Editions} editions
   * @param {Item[]} transcripts of the call
   */
  show(editions, transcripts) {
    const before = this.state.readers;
    this.#transcripts = transcripts;
    this.update(listed, editions, this.#options.expanded);
    this.state.readers.forEach(({ key, open }, i) => {
      if (open && key !== before[i]?.key) this.#read(key);
    });
    this.#loadSubtitles();
  }

  /**
   * @param {string} key of a reader
   * @param {boolean} open
   */
  toggle(key, open) {
    if (this.state.readers.some((reader) => reader.key === key && reader.open === open)) return;
    this.update(changeReader, key, { open });
    if (open) this.#read(key);
  }

  /** @param {string} key */
  #read(key) {
    const reader = this.state.readers.find((other) => other.key === key);
    if (!reader || reader.content) return;
    this.feedback.run(key, async () =>
      this.update(changeReader, key, { content: await readDocument(this.context.client, reader.item) }));
  }

  /** Returns the transcript of minutes, with the corrections that it has now. */
  async transcript() {
    const item = this.#options.transcript?.(this.state.editions.original);
    if (!item) throw new ApiError("not_found");
    const key = versionKey(item);
    if (this.#cached?.key !== key) this.#cached = { key, transcript: await readDocument(this.context.client, item) };
    return this.#cached.transcript;
  }

  async play() {
    const { client, signal } = this.context;
    const source = await sourceOf(client, this.state.editions.shown.formats?.[0].url ?? "", signal);
    this.set({ source, subtitles: [] });
    this.#subtitled = "";
    await this.#loadSubtitles();
  }

  /** @param {number} position from which the next attempt continues */
  playbackFailed(position) {
    this.set({ source: "", position: position || this.state.position });
    this.feedback.error(t("playbackFailed"));
  }

  async #loadSubtitles() {
    const key = this.#transcripts.map(versionKey).join();
    if (!this.state.source || key === this.#subtitled) return;
    this.#subtitled = key;
    /** @type {(Transcript | void)[]} */
    const loaded = await Promise.all(this.#transcripts.map((item) =>
      readDocument(this.context.client, item).catch((err) => this.feedback.error(failure(err)))));
    if (key !== this.#subtitled) return;
    const recording = this.state.editions.shown;
    this.set({
      subtitles: loaded.flatMap((text) => (text ? [{ language: text.language, cues: cues(text, recording) }] : [])),
    });
  }

  /** @param {{format: string, url: string}} file */
  async download({ format, url }) {
    const { client, meeting, signal } = this.context, { original, shown } = this.state.editions;
    return {
      // The server's name for the file overrides this one, except after a failover.
      name: `${titleOf(meeting)} - ${nameOfFile(original)} - ${shown.started.slice(0, 10)}.${format}`,
      content: await sourceOf(client, `${url}${url.includes("?") ? "&" : "?"}language=${language}`, signal),
    };
  }

  /** @param {Editions} editions as the host has seen them */
  async countDoubts({ shown }) {
    return shown.kind === "minutes" ? countDoubts(await readDocument(this.context.client, shown)) : 0;
  }

  /**
   * @param {Editions} editions as the host has seen them; the server refuses if the document has changed since
   * @param {"edit" | "approve" | "rewrite"} action
   * @param {object} [correction]
   */
  review({ version }, action, correction) {
    const confirmation = { edit: t("changesSaved"), approve: t("approvedNow"), rewrite: t("rewriting") }[action];
    return this.#change("POST", `/${action}`, { version, ...correction }, confirmation);
  }

  retry() { return this.#change("POST", "/retry", {}, ""); }

  delete() { return this.#change("DELETE", "", undefined, t("fileDeleted")); }

  /**
   * @param {string} method
   * @param {string} route relative to the file's
   * @param {object | undefined} body
   * @param {string} confirmation
   */
  async #change(method, route, body, confirmation) {
    const { client, feedback } = this.context;
    await client.request(method, `/files/${encodeURIComponent(this.state.editions.original.id)}${route}`, { body });
    await this.#options.refresh?.();
    feedback.confirm(confirmation);
  }
}
