// @ts-check
// The editor of a transcript: the draft, the sample of each voice, and the actions that the host's controls start.
import { t } from "../../../web/page/i18n.js";
import { Store } from "../../../web/page/state/store.js";
import { ApiError, codeOf } from "../client/api.js";
import { readDocument } from "../client/files.js";
import { PassagePlayer } from "./passageplayer.js";
import {
  draftOf, find, halvesOf, insert, merge, mergeRefusal, reassignByName, revisionOf, samplesOf, split,
} from "./passages.js";

/** @import { Draft, Passage } from "./passages.js" */
/** @import { Transcript } from "./timeline.js" */

/**
 * @typedef {"listen" | "split" | "merge" | "insert"} Tool
 *
 * @typedef {object} Sample
 * @property {Passage} [passage] as it was when it was chosen, so that screen readers do not repeat each correction
 * @property {boolean} more whether the voice has other passages
 *
 * @typedef {Draft & {samples: Sample[], tool?: Tool}} State the tool is the tab stop of the current passage's toolbar
 */

/** In bytes. The server reads 512 KiB, which includes the version. */
const REVISION_SIZE_LIMIT = 511 * 1024;
/** The player's name for the current passage's button. */
export const PASSAGE_CONTROL = "passage";

/**
 * Shows a voice's next sample. Those that can be played come first.
 * @param {State} state
 * @param {number} voice
 * @param {(passage: Passage) => boolean} playable
 */
function nextSample(state, voice, playable) {
  const all = samplesOf(state, voice), ordered = [...new Set([...all.filter(playable), ...all])];
  const shown = ordered.findIndex(({ id }) => id === state.samples[voice]?.passage?.id);
  const sample = { passage: ordered[(shown + 1) % ordered.length], more: ordered.length > 1 };
  state.samples = state.samples.toSpliced(voice, 1, sample);
}

/** @extends {Store<State>} */
export class TranscriptEditor extends Store {
  #save;

  /**
   * @param {import("./filecard.js").FileCard} card
   * @param {import("./passageplayer.js").PlayClip} playClip
   */
  static async open(card, playClip) {
    const { editions } = card.state, { client } = card.context;
    const [transcript, { items }] = await Promise.all([
      readDocument(client, editions.shown), client.request("GET", "/files"),
    ]);
    const player = new PassagePlayer(card.context, transcript, items, playClip);
    return new TranscriptEditor(transcript, player, (correction) => card.review(editions, "edit", correction));
  }

  /**
   * @param {Transcript} transcript
   * @param {PassagePlayer} player
   * @param {(correction: object) => Promise<void>} save
   */
  constructor({ segments, language = "" }, player, save) {
    super({ ...draftOf(segments ?? []), samples: [] });
    this.language = language;
    this.player = player;
    this.feedback = player.feedback;
    this.#save = save;
    this.state.voices.forEach((_, voice) => this.showNextSample(voice));
  }

  get changed() { return Object.values(revisionOf(this.state)).some((list) => list.length > 0); }

  /** @param {number} voice */
  showNextSample(voice) {
    this.player.stop();
    this.update(nextSample, voice, (passage) => this.player.has(passage));
  }

  /** @param {number} id of a passage */
  select(id) {
    if (id === this.state.current) return;
    this.set({ current: id });
    this.#leavePassage();
  }

  #leavePassage() {
    this.set({ tool: undefined });
    if (this.player.state.playing === PASSAGE_CONTROL) this.player.stop();
  }

  /**
   * @param {number} id
   * @param {string} name
   */
  reassignByName(id, name) {
    this.update(reassignByName, id, name);
    const { voices, samples } = this.state;
    if (voices.length > samples.length) this.showNextSample(samples.length);
  }

  // The following edits return the place for the caret in the current passage, or nothing if they changed nothing.

  /**
   * @param {number} id
   * @param {number} offset
   */
  split(id, offset) {
    const possible = halvesOf(find(this.state, id).passage, offset).every(Boolean);
    if (!possible) return this.#refuse(t("splitNeedsCursor"));
    this.update(split, id, offset);
    return this.#done(t("splitDone"), 0);
  }

  /** @param {number} id */
  merge(id) {
    const refusal = mergeRefusal(this.state, id), joint = find(this.state, id).passage.text.trim().length;
    if (refusal) return this.#refuse(t(`cannotMerge_${refusal}`));
    this.update(merge, id);
    return this.#done(t("mergeDone"), joint);
  }

  /**
   * @param {number} id
   * @param {"before" | "after"} side
   */
  insert(id, side) {
    const { position, passage } = find(this.state, id);
    this.update(insert, side === "after" ? position + 1 : position, passage.voice);
    return this.#done(t("insertDone"), 0);
  }

  /**
   * A passage is one line, so Enter starts another, like a paragraph in a word processor.
   * @param {number} id
   * @param {number} offset
   */
  breakLine(id, offset) {
    const [head, tail] = halvesOf(find(this.state, id).passage, offset);
    if (head && tail) return this.split(id, offset);
    return head || tail ? this.insert(id, head ? "after" : "before") : undefined;
  }

  /** @param {string} reason */
  #refuse(reason) {
    this.feedback.error(reason);
    return undefined;
  }

  /**
   * @param {string} confirmation
   * @param {number} caret
   */
  #done(confirmation, caret) {
    this.#leavePassage();
    this.feedback.error("");
    this.feedback.confirm(confirmation);
    return caret;
  }

  async save() {
    const segments = revisionOf(this.state);
    if (new Blob([JSON.stringify(segments)]).size > REVISION_SIZE_LIMIT) throw new ApiError("revision_too_large");
    try {
      await this.#save({ segments });
    } catch (err) {
      // A node that knows revisions has another code for an invalid one.
      throw codeOf(err) === "invalid" ? new ApiError("revision_unsupported") : err;
    }
  }
}
