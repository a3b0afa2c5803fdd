// @ts-check
// Gets the content of a meeting's recordings and documents.
import { ApiError } from "./api.js";

/** @import { MeetingClient } from "./api.js" */

/**
 * Returns a URL that the browser can load by itself. Media elements and downloads cannot send the pass that another
 * node needs, so after a failover the file is fetched first.
 * @param {MeetingClient} client
 * @param {string} path
 * @param {AbortSignal} signal aborts when the URL is no longer needed
 */
export async function sourceOf(client, path, signal) {
  await client.fetch("HEAD", path);
  if (!client.failedOver) return path;
  // A blob has the page's origin, so no node may make it a document.
  const blob = await (await client.fetch("GET", path)).blob();
  const [type] = blob.type.match(/^(audio\/\w+|video\/\w+|text\/vtt)/) ?? ["application/octet-stream"];
  const url = URL.createObjectURL(blob.slice(0, blob.size, type));
  signal.addEventListener("abort", () => URL.revokeObjectURL(url));
  return url;
}

/**
 * @param {MeetingClient} client
 * @param {{formats?: {format: string, url: string}[]}} item a transcript or minutes
 * @returns {Promise<any>} the decoded document
 */
export async function readDocument(client, { formats }) {
  const file = formats?.find(({ format }) => format === "json");
  if (!file) throw new ApiError("unavailable");
  return (await client.fetch("GET", file.url)).json();
}
