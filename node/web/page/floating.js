// @ts-check
// Picture-in-picture: a small window above the others, in which a presenter still sees the meeting.
import { showVideo } from "./browser/playback.js";
import { byId, element } from "./dom.js";
import { language } from "./i18n.js";
import { put } from "./tile.js";

const TILE_LIMIT = 4;
/** @type {{requestWindow: (size: object) => Promise<Window>} | undefined} Safari has none, and floats a single video */
const documents = Reflect.get(globalThis, "documentPictureInPicture");

export class FloatingWindow {
  /** @type {Window | undefined} */
  #window;
  #figures = Array.from({ length: TILE_LIMIT }, () => ({ root: element("figure"), video: element("video", { muted: true }), name: element("figcaption") }));
  #status = element("p");
  #buttons = ["microphone", "camera"].map((id) => element("button", { id, onclick: () => byId(id).click() }));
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
    page.head.append(...["style", "floating"].map((name) => element("link", { rel: "stylesheet", href: `${location.origin}/assets/${name}.css` })));
    page.body.append(element("main", {}, ...this.#figures.map(({ root }) => root)), element("footer", {}, this.#status, ...this.#buttons));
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

  /** Mirrors the page: the other participants' tiles, of which speakers come first, and the latest notices. */
  draw() {
    if (!this.#window) return;
    const tiles = [...document.querySelectorAll("#grid li:not(.own)")], kept = this.#shown.filter((tile) => tile.isConnected);
    this.#shown = [...new Set([...tiles.filter((tile) => tile.matches(".speaking, .big") && !kept.includes(tile)), ...kept, ...tiles])].slice(0, TILE_LIMIT);
    this.#figures.forEach(({ root, video, name }, i) => {
      const tile = this.#shown.at(i), stream = tile?.querySelector("video")?.srcObject;
      Object.assign(root, { hidden: !tile, className: tile?.className ?? "" });
      showVideo(video, stream instanceof MediaStream ? stream.getTracks()[0] : null);
      put(name, tile?.querySelector(".who")?.textContent ?? "");
    });
    put(this.#status, ["banner", "problems", "hands", "notice"].map((id) => byId(id).textContent).join(" ").trim());
    for (const button of this.#buttons) {
      put(button, byId(button.id).textContent);
      button.className = byId(button.id).className;
    }
  }
}
