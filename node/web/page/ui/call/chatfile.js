// @ts-check
// A file in the chat: its name, its progress, and the preview of an image.
import { isSmallImage } from "../../browser/imagefile.js";
import { cleanName } from "../../client/attachment.js";
import { fileSize, t } from "../../i18n.js";
import { cancelUpload } from "../../state/composer.js";
import { cancelTransfer, requestFile, startUpload } from "../../state/transfers.js";
import { h } from "../elements.js";
import { box, icon } from "../widgets.js";

/** @import { Call } from "../../call.js" */

/** In pixels: the width and the height of a preview, at twice the density of the panel. */
const PREVIEW_WIDTH = 640, PREVIEW_HEIGHT = 360;

/** @param {{name: string, size: number}} file */
export const fileLabel = ({ name, size }) => h("p", { class: "file-name" },
  icon("attach"), h("bdi", {}, cleanName(name)), " ", h("span", { class: "size" }, fileSize(size)));

/**
 * Only a bitmap's pixels reach the page, so no file has a URL at which a browser could run it as SVG or HTML.
 * @param {Blob} content
 * @param {string} name
 */
export function imagePreview(content, name) {
  /** @param {HTMLCanvasElement} canvas */
  async function connect(canvas) {
    const image = await isSmallImage(content) && await createImageBitmap(content).catch(() => undefined);
    canvas.hidden = !image; // it stays an ordinary file
    if (!image) return;
    const scale = Math.min(1, PREVIEW_WIDTH / image.width, PREVIEW_HEIGHT / image.height);
    Object.assign(canvas, { width: Math.ceil(image.width * scale), height: Math.ceil(image.height * scale) });
    const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
    pen.imageSmoothingQuality = "high";
    pen.drawImage(image, 0, 0, canvas.width, canvas.height);
    image.close();
  }
  return h("canvas", { class: "preview", role: "img", "aria-label": cleanName(name), width: 0, height: 0, connect });
}

/**
 * @param {Call} call
 * @param {import("../../state/chat.js").Message} message
 */
export function fileView(call, { key, file }) {
  const { transfers, fileLimit } = call.state.chat;
  const { source, status, percent, problem, content } = transfers.get(key) ?? {};
  const shown = source ?? file, running = status === "running";
  if (!shown) return false;
  const name = cleanName(shown.name);
  /** @type {(id: string, label: string, onclick: () => void) => import("../elements.js").View} */
  const action = (id, label, onclick) =>
    h("button", { key: id, type: "button", "aria-label": t("actionOn", { action: label, name }), onclick }, label);
  const cancel = () => call.update(source ? cancelUpload : cancelTransfer, key);
  // Cancel and Download are one element, which keeps the focus.
  const main = running || source ? action("main", t("cancel"), cancel)
    : file && fileLimit !== null && action("main", t("fileDownload"), () => call.update(requestFile, key, file));
  return box("file",
    content && file?.image && imagePreview(content, name),
    box("file-row", fileLabel(shown),
      source && !running && action("retry", t("fileRetry"), () => call.update(startUpload, key, source)), main),
    running && h("progress", { max: 100, value: percent, "aria-label": t(source ? "fileSending" : "fileReceiving") }),
    problem && h("p", { class: "file-problem" }, problem));
}
