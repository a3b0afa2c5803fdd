// @ts-check
// The uploads and downloads of the chat's files. chatfiles.js carries out those that this state lists.
import { cleanName } from "../client/attachment.js";
import { t } from "../i18n.js";
import { amendMessage, isUnsent } from "./chat.js";
import { deliver, judgeReaders, sessionOf } from "./delivery.js";
import { announce, notify } from "./notices.js";

/** @import { Attachment } from "../client/attachment.js" */
/** @import { CallState } from "./call.js" */

/**
 * @typedef {object} Transfer
 * @property {File} [source] of an upload
 * @property {Attachment} [attachment] absent until an upload has finished
 * @property {"running" | "failed" | "done"} status a running one may be waiting for its turn
 * @property {number} percent
 * @property {string} problem why it has failed
 * @property {boolean} save the user has asked for the file; otherwise a download is only for the preview
 * @property {Blob} [content] once it is done
 */

/** In bytes. A larger image is only downloaded on request, like any file. */
export const PREVIEW_SIZE_LIMIT = 2_000_000;
/** Only the last images are kept in memory. */
const PREVIEW_LIMIT = 20;
/**
 * How often one file is fetched without a request, and how many files. A message can repeat a description at no cost,
 * whereas the user only returns to a room a few times.
 */
const REFETCH_LIMIT = 3, FETCHED_LIMIT = 500;

/** @type {Transfer} */
const STARTED = { status: "running", percent: 0, problem: "", save: false };

/**
 * @param {CallState} state
 * @param {string} key of a message
 * @param {Partial<Transfer> | null} changes null removes the transfer
 */
function change({ chat }, key, changes) {
  const transfers = chat.transfers = new Map(chat.transfers);
  if (changes) transfers.set(key, { ...STARTED, ...transfers.get(key), ...changes });
  else transfers.delete(key);
}

/**
 * @param {CallState} state
 * @param {number} sizeLimit in bytes
 */
export function enableFiles({ chat }, sizeLimit) {
  chat.fileLimit = sizeLimit;
}

/**
 * Also retries one that has failed.
 * @param {CallState} state
 * @param {string} key of the user's message, which waits for it
 * @param {File} source
 */
export function startUpload(state, key, source) {
  amendMessage(state, key, { delivery: "uploading" });
  change(state, key, { ...STARTED, source });
}

/**
 * @param {CallState} state
 * @param {string} key
 * @param {Attachment} attachment
 */
export function uploaded(state, key, attachment) {
  const content = state.chat.transfers.get(key)?.source, message = state.chat.messages.find((m) => m.key === key);
  if (!content || !message) return;
  // A co-host can have lost their role during the upload.
  const { privacy } = message;
  const to = privacy?.to.filter(({ identity }) => !privacy.hosts || sessionOf(state.room, identity)?.role !== "");
  const changes = { file: attachment, privacy: privacy && to?.length ? { ...privacy, to } : privacy };
  amendMessage(state, key, { ...changes, delivery: "pending" });
  change(state, key, { status: "done", source: undefined, attachment, content });
  if (to?.length === 0) return judgeReaders(state, message, () => "missed");
  deliver(state, { ...message, ...changes });
  announce(state, t("fileUploaded", { name: attachment.name }), { polite: true });
}

/**
 * @param {CallState} state
 * @param {string} key
 * @param {Attachment} attachment
 */
export function requestFile(state, key, attachment) {
  const failed = state.chat.transfers.get(key)?.status === "failed";
  change(state, key, { ...failed && STARTED, attachment, save: true });
}

/**
 * @param {CallState} state
 * @param {string} key
 * @param {Pick<Transfer, "percent"> | Pick<Transfer, "status" | "content"> | Pick<Transfer, "save">} news
 */
export function transferChanged(state, key, news) {
  if (state.chat.transfers.has(key)) change(state, key, news);
}

/**
 * @param {CallState} state
 * @param {string} key
 * @param {string} problem
 */
export function transferFailed(state, key, problem) {
  const { source, attachment, save } = state.chat.transfers.get(key) ?? {}, file = source ?? attachment;
  if (!file) return;
  change(state, key, { status: "failed", problem });
  if (source || save) notify(state, t("said", { name: cleanName(file.name), text: problem }), { important: true });
}

/**
 * @param {CallState} state
 * @param {string} key
 */
export function cancelTransfer(state, key) {
  // A preview must not start again by itself.
  change(state, key, state.chat.transfers.get(key)?.attachment ? { status: "failed", problem: "", save: false } : null);
}

/**
 * Fetches the previews while the chat is open, and forgets the transfers that have no use any more.
 * @param {CallState} state
 * @param {Readonly<CallState>} before
 */
export function reconcileTransfers(state, before) {
  const { chat, panel, preferences } = state, { messages, transfers } = chat;
  const unchanged = messages === before.chat.messages && transfers === before.chat.transfers && panel === before.panel;
  if (chat.fileLimit === null || unchanged) return;
  const images = messages.filter(({ file }) => file?.image && file.size <= PREVIEW_SIZE_LIMIT).slice(-PREVIEW_LIMIT);
  const unsent = new Set(messages.filter(isUnsent).map(({ key }) => key));
  const previewed = new Set(images.map(({ key }) => key));
  for (const [key, { save }] of transfers) {
    const needed = unsent.has(key) || previewed.has(key) || (save && !chat.deleted.has(key));
    if (!needed) change(state, key, null);
  }
  if (panel !== "chat" || preferences.lowBandwidth) return;
  for (const { key, file } of images) {
    const count = chat.fetched.get(file?.id ?? "") ?? 0;
    if (!file || chat.transfers.has(key) || count >= REFETCH_LIMIT || chat.fetched.size >= FETCHED_LIMIT) continue;
    chat.fetched = new Map(chat.fetched).set(file.id, count + 1);
    change(state, key, { attachment: file });
  }
}
