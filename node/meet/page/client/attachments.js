// @ts-check
// The routes that keep the chat's files on the nodes.
import { ApiError, isTransient } from "./api.js";

/** In ms. A paced chunk takes far less, so its connection has stalled. */
const CHUNK_TIMEOUT = 8000;

/**
 * @param {Response} response
 * @returns {Promise<ArrayBuffer>}
 */
const bodyOf = (response) => new Promise((resolve, reject) => {
  const fail = () => reject(new ApiError("unreachable")), timer = setTimeout(fail, CHUNK_TIMEOUT);
  response.arrayBuffer().then(resolve, fail).finally(() => clearTimeout(timer));
});

/**
 * @param {import("./api.js").MeetingClient} client
 * @param {import("./api.js").Session} session
 * @returns {import("../../../web/page/client/extension.js").FileStore}
 */
export function fileStore(client, session) {
  const pathOf = (/** @type {string} */ id) => `/m/api/meetings/${client.id}/attachments/${id}`;
  const timeout = CHUNK_TIMEOUT;
  return {
    sizeLimit: session.chat_file_bytes ?? 0,
    create: async (size) => (await client.post("/attachments", { size })).id,
    write: async (id, offset, body) =>
      (await client.request("POST", `/attachments/${id}?offset=${offset}&rewinds`, { body, timeout })).took_ms,
    async read(id, offset, length) {
      const response = await client.fetch("GET", `${pathOf(id)}?offset=${offset}&length=${length}`, { timeout });
      const took = Number(response.headers.get("Server-Timing")?.match(/\bfill;dur=(\d+)/)?.[1] ?? 0);
      return { bytes: await bodyOf(response), took };
    },
    remove: (id, sender = "") => client.fetch("DELETE", `${pathOf(id)}?${new URLSearchParams({ sender })}`),
    isTransient,
  };
}
