// @ts-check
// Carries out the transfers that the call's state lists: one upload and one download at a time, because each is paced
// as if it had the link to itself.
import { isSmallImage } from "../browser/imagefile.js";
import { download, upload } from "../client/filetransfer.js";
import { failure } from "../i18n.js";
import { PREVIEW_SIZE_LIMIT, enableFiles, transferChanged, transferFailed, uploaded } from "./transfers.js";

/** @import { Job } from "../client/filetransfer.js" */
/** @import { Transfer } from "./transfers.js" */

export class ChatFiles {
  /** @type {Map<string, {uploads: boolean, job: AbortController}>} by the key of their message */
  #running = new Map();
  #call;
  #save;

  /**
   * @param {import("./callstore.js").CallStore} call
   * @param {import("../client/filetransfer.js").FileStore} store
   * @param {(file: {name: string, content: Blob}) => void} save
   */
  constructor(call, store, save) {
    this.#call = call;
    this.store = store;
    this.#save = save;
    call.update(enableFiles, store.sizeLimit);
    call.subscribe(({ chat }, before) => chat.transfers !== before.chat.transfers && this.#follow(chat.transfers));
    call.signal.addEventListener("abort", () => this.#follow(new Map()));
  }

  /** @param {ReadonlyMap<string, Transfer>} transfers */
  #follow(transfers) {
    for (const [key, { job }] of this.#running) {
      if (transfers.get(key)?.status === "running") continue;
      job.abort();
      this.#running.delete(key);
    }
    const requestedFirst = [...transfers].sort(([, a], [, b]) => Number(b.save) - Number(a.save));
    for (const [key, transfer] of requestedFirst) {
      const busy = [...this.#running.values()].some(({ uploads }) => uploads === Boolean(transfer.source));
      if (transfer.status === "running" && !busy) this.#run(key, transfer);
    }
    const [key, { attachment, content } = {}] = requestedFirst.find(([, each]) => each.save && each.content) ?? [];
    if (!key || !attachment || !content) return;
    // The user's own file has its real type, which the browser might render.
    this.#save({ name: attachment.name, content: content.slice(0, content.size, "application/octet-stream") });
    this.#call.update(transferChanged, key, { save: false });
  }

  /**
   * @param {string} key
   * @param {Transfer} transfer
   */
  async #run(key, { source, attachment }) {
    const call = this.#call, controller = new AbortController(), { signal } = controller;
    this.#running.set(key, { uploads: Boolean(source), job: controller });
    /** @param {number} fraction */
    const progress = (fraction) => {
      const percent = Math.floor(100 * fraction), known = call.state.chat.transfers.get(key)?.percent;
      if (!signal.aborted && percent !== known) call.update(transferChanged, key, { percent });
    };
    /** @type {Job} */
    const job = { store: this.store, signal, progress };
    try {
      if (source) {
        const image = source.size <= PREVIEW_SIZE_LIMIT && await isSmallImage(source);
        call.update(uploaded, key, await upload(source, image, job));
      } else if (attachment) {
        const content = await download(attachment, job);
        if (!signal.aborted) call.update(transferChanged, key, { status: "done", content });
      }
    } catch (err) {
      if (!signal.aborted) call.update(transferFailed, key, failure(err));
    }
  }
}
