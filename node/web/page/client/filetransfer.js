// @ts-check
// Uploads and downloads the chat's files, in paced requests that continue after an outage.
import { TAG_SIZE, cleanName, decryptFile, encryptFile } from "./attachment.js";
import { Pacer } from "./pacer.js";
import { sleep } from "./sleep.js";

/** @import { Attachment } from "./attachment.js" */
/** @import { Bytes } from "./encryption/bytes.js" */

/**
 * @typedef {object} FileStore keeps opaque bytes on the nodes. The kind of an error is the key of its text.
 * @property {number} sizeLimit of a file in bytes, or 0 if the operator allows none
 * @property {(size: number) => Promise<string>} create returns an ID
 * @property {(id: string, offset: number, bytes: Bytes) => Promise<number>} write returns the nodes' own time in ms
 * @property {(id: string, offset: number, length: number) => Promise<{bytes: ArrayBuffer, took: number}>} read took is the
 *   nodes' own time in ms
 * @property {(id: string, sender?: string) => Promise<unknown>} remove spares it unless that identity has uploaded it
 * @property {(err: unknown) => boolean} isTransient
 *
 * @typedef {{store: FileStore, signal: AbortSignal, progress: (fraction: number) => void}} Job
 */

/** In ms: the pause before a request is retried, and the time without progress after which a transfer fails. */
const RETRY_INTERVAL = 1000, STALL_TIMEOUT = 60_000;

/** @param {string} kind the key of a text */
const failWith = (kind) => (/** @type {unknown} */ cause) => {
  throw Object.assign(new Error(kind, { cause }), { kind });
};

/**
 * @template T
 * @param {Job} job
 * @param {(first: boolean) => Promise<T>} request
 */
async function withRetries({ store, signal }, request) {
  const deadline = performance.now() + STALL_TIMEOUT;
  for (let first = true; ; first = false) {
    signal.throwIfAborted();
    try {
      return await request(first);
    } catch (err) {
      if (!store.isTransient(err) || performance.now() > deadline) throw err;
    }
    await sleep(RETRY_INTERVAL, signal);
  }
}

/**
 * @param {number} size in bytes
 * @param {Job} job
 * @param {(offset: number, length: number) => Promise<number>} request returns the ms that it spent off the line
 */
async function inChunks(size, job, request) {
  let pacer = new Pacer(), offset = 0, previous = 0;
  /** @param {boolean} first */
  async function next(first) {
    if (!first) {
      pacer = new Pacer(); // the path may be another
      offset = previous; // a node that has failed may not have passed on the last chunk of an upload
    }
    const length = Math.min(pacer.size, size - offset), start = performance.now();
    const elsewhere = await request(offset, length);
    pacer.record(length, Math.max(0, performance.now() - start - elsewhere));
    [previous, offset] = [offset, offset + length];
  }
  while (offset < size) {
    await withRetries(job, next);
    job.progress(offset / size);
  }
}

/**
 * It leaves nothing on the nodes if it fails or is cancelled.
 * @param {File} file
 * @param {boolean} image
 * @param {Job} job
 * @returns {Promise<Attachment>}
 */
export async function upload(file, image, job) {
  const { store, signal } = job;
  const { ciphertext, key, digest } = await file.arrayBuffer().then(encryptFile).catch(failWith("fileUnreadable"));
  const id = await withRetries(job, () => store.create(ciphertext.length));
  try {
    await inChunks(ciphertext.length, job, (offset, length) =>
      store.write(id, offset, ciphertext.subarray(offset, offset + length)));
    signal.throwIfAborted();
  } catch (err) {
    store.remove(id).catch(() => {}); // an abandoned upload also expires
    throw err;
  }
  return { id, name: cleanName(file.name), size: ciphertext.length - TAG_SIZE, key, digest, image };
}

/**
 * @param {Attachment} attachment
 * @param {Job} job
 * @returns {Promise<Blob>} of a type that no browser renders
 */
export async function download(attachment, job) {
  const ciphertext = new Uint8Array(attachment.size + TAG_SIZE);
  await inChunks(ciphertext.length, job, async (offset, length) => {
    const { bytes, took } = await job.store.read(attachment.id, offset, length);
    ciphertext.set(new Uint8Array(bytes).subarray(0, length), offset);
    return took;
  });
  const content = await decryptFile(attachment, ciphertext).catch(failWith("fileDamaged"));
  return new Blob([content], { type: "application/octet-stream" });
}
