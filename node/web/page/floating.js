// @ts-check
// Picture-in-picture: a small window above the others, in which a presenter still sees the meeting.
import { addStyleSheet } from "./browser/assets.js";
import { showVideo } from "./media/playback.js";
import { byId, element } from "./dom.js";
import { language } from "./i18n.js";
import { put } from "./tile.js";

const TILE_LIMIT = 4;
/** @type {{requestWindow: (size: object) => Promise<Window>} | undefined} Safari has none, and floats a single video */
const documents = Reflect.get(globalThis, "documentPictureInPicture");

/** @param {HTMLElement} button of the page */
function copyOf(button) {
  const onclick = () => {
    button.click();
    if (document.querySelector("dialog[open]")) window.focus(); // it has a question, as for the last host who leaves
  };
  return element("button", { id: button.id, className: button.className, onclick }, button.textContent);
}

export class FloatingWindow {
  /** @type {Window | undefined} */
  #window;
  #figures = Array.from({ length: TILE_LIMIT }, () => ({ root: element("figure"), video: element("video", { muted: true }), name: element("figcaption") }));
  #status = element("p");
  #privacy = element("p", { id: "privacy" });
  /** Copies of the buttons that a notice marks as its answer, such as Admit. */
  #answers = element("div", { className: "answers" });
  #buttons = ["microphone", "camera", "leave"].map((id) => copyOf(byId(id)));
  /** @type {WeakMap<Element, HTMLButtonElement>} */
  #copies = new WeakMap();
  /** @type {Element[]} the tiles of the grid that are shown */
  #shown = [];
  #redraw;

  /**
   * @param {() => void} redraw
   * @param {AbortSignal} signal aborts when the call ends
   */
  constructor(redraw, signal) {
    this.#redraw = redraw;
    for (const { root, video, name } of this.#figures) root.append(video, name);
    byId("floating").hidden = !documents && !document.pictureInPictureEnabled;
    document.addEventListener("leavepictureinpicture", redraw, { signal, capture: true });
    signal.addEventListener("abort", () => this.#close());
  }

  get open() { return Boolean(this.#window || document.pictureInPictureElement); }

  async toggle() {
    if (this.open) return this.#close();
    if (!documents) {
      const video = document.querySelector("#grid li:not(.own, .blank) video");
      if (!(video instanceof HTMLVideoElement)) throw Object.assign(new Error("no video"), { kind: "floatingEmpty" });
      return void await video.requestPictureInPicture();
    }
    const { document: page } = this.#window = await documents.requestWindow({ width: 400, height: 320 });
    page.documentElement.lang = language;
    page.title = document.title;
    addStyleSheet(page, "floating.css").catch(console.error);
    page.body.append(element("main", {}, ...this.#figures.map(({ root }) => root)),
      element("footer", {}, this.#privacy, this.#status, this.#answers, ...this.#buttons));
    this.#window.addEventListener("pagehide", () => {
      this.#window = undefined;
      for (const { video } of this.#figures) showVideo(video, null);
      this.#redraw();
    });
    this.#redraw();
  }

  #close() {
    this.#window?.close();
    if (document.pictureInPictureElement) document.exitPictureInPicture();
  }

  /** Mirrors the page: the other participants' tiles, the pinned and the speakers first, and the latest notices. */
  draw() {
    if (!this.#window) return;
    const tiles = [...document.querySelectorAll("#grid li:not(.own)")], kept = this.#shown.filter((tile) => tile.isConnected);
    const entering = tiles.filter((tile) => tile.matches(".speaking, .big") && !kept.includes(tile));
    const pinned = tiles.filter((tile) => tile.matches(".pinned"));
    this.#shown = [...new Set([...pinned, ...entering, ...kept, ...tiles])].slice(0, TILE_LIMIT);
    this.#figures.forEach(({ root, video, name }, i) => {
      const tile = this.#shown.at(i), stream = tile?.querySelector("video")?.srcObject;
      Object.assign(root, { hidden: !tile, className: tile?.className ?? "" });
      showVideo(video, stream instanceof MediaStream ? stream.getTracks()[0] : null);
      put(name, tile?.querySelector(".who")?.textContent ?? "");
    });
    const texts = (/** @type {string} */ selector) =>
      [...document.querySelectorAll(selector)].map((part) => part.textContent).join(" ").trim();
    put(this.#privacy, texts("#recording, #transcribing"));
    put(this.#status, texts(".note > p, #hands, #notice > :not(.quiet)"));
    const answers = [...document.querySelectorAll(".note > .primary:not([hidden])")].map((button) => {
      const copy = this.#copies.get(button) ?? copyOf(/** @type {HTMLElement} */ (button));
      this.#copies.set(button, copy);
      return copy;
    });
    if (answers.length !== this.#answers.childElementCount || answers.some((copy) => !copy.parentElement)) {
      this.#answers.replaceChildren(...answers);
    }
    for (const button of this.#buttons) {
      put(button, byId(button.id).textContent);
      button.className = byId(button.id).className;
    }
  }
}
