// @ts-check
// A file can be dropped anywhere in the call. The browser would otherwise open it in the call's place.
import { t } from "../../i18n.js";
import { attachFiles, showDropTarget } from "../../state/composer.js";
import { h } from "../elements.js";
import { icon } from "../widgets.js";

/** @import { CallStore } from "../../state/callstore.js" */

/** @param {DragEvent} event */
const hasFiles = ({ dataTransfer }) => dataTransfer?.types.includes("Files") ?? false;

/**
 * Reports whether the browser inserts what is dropped into a field, instead of navigating to it.
 * @param {DragEvent} event
 */
const entersField = (event) => event.target instanceof Element && event.target.matches(hasFiles(event)
  ? "input[type=file]:enabled" : ":is(input, textarea):read-write");

/** @param {CallStore} call */
export function catchDrops(call) {
  const options = { signal: call.signal };
  /**
   * The chat would open unseen behind a dialog.
   * @param {DragEvent} event
   */
  const isForChat = (event) => hasFiles(event) && call.state.entered && !document.querySelector("dialog:modal");
  /** @param {boolean} on */
  const show = (on) => on !== call.state.chat.dropping && call.update(showDropTarget, on);
  /** @param {DragEvent} event */
  function accept(event) {
    if (entersField(event) || event.defaultPrevented) return;
    event.preventDefault();
    show(isForChat(event));
  }
  // A drop can follow the entry into another element before any dragover.
  document.addEventListener("dragenter", accept, options);
  document.addEventListener("dragover", accept, options);
  // The document gets no dragleave from an element that a redraw has removed, and no pointer events during a drag.
  document.addEventListener("pointermove", () => show(false), options);
  document.addEventListener("dragleave", ({ relatedTarget }) => relatedTarget || show(false), options);
  document.addEventListener("drop", (event) => {
    show(false);
    if (entersField(event) || event.defaultPrevented) return;
    event.preventDefault();
    if (isForChat(event)) call.update(attachFiles, [...event.dataTransfer?.files ?? []]);
  }, options);
}

/** @param {CallStore} call */
export const dropTarget = ({ state: { chat } }) => chat.dropping
  && h("div", { id: "drop-target", "aria-hidden": true },
    h("p", {}, icon("attach"), t(chat.fileLimit ? "dropFile" : "filesOff")));
