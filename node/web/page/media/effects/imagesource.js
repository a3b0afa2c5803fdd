// @ts-check
// Where background images come from: the built-in scenes, the node, and the browser's storage.
import { fileStore } from "../../browser/filestore.js";
import { decodeImage, encodeImage } from "./canvas.js";
import { plainImage, sceneImage } from "./scenes.js";
import { within } from "./timeout.js";

const OWN_KEY = "background";
/** In ms. An image of 2 MB arrives within the first at 300 kbit/s. */
const DOWNLOAD_TIMEOUT = 60_000, STORAGE_TIMEOUT = 10_000;

/** @type {<T>(operation: Promise<T>) => Promise<T>} */
const stored = (operation) => within(STORAGE_TIMEOUT, "IndexedDB", operation);

export const imageSource = {
  plain: plainImage,
  scene: sceneImage,
  decode: decodeImage,
  /** @param {string} url */
  async download(url) {
    const response = await fetch(url, { mode: "same-origin", signal: AbortSignal.timeout(DOWNLOAD_TIMEOUT) });
    if (!response.ok) throw new Error(`failed to load ${url}: HTTP ${response.status}`);
    return decodeImage(await response.blob());
  },
  async readOwn() {
    const file = await stored(fileStore.get(OWN_KEY));
    return file ? decodeImage(file) : null;
  },
  /** @param {HTMLCanvasElement} image */
  writeOwn: async (image) => stored(fileStore.set(OWN_KEY, await encodeImage(image))),
  deleteOwn: () => stored(fileStore.delete(OWN_KEY)),
};
