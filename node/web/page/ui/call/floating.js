// @ts-check
// Picture-in-picture: a small window above the others, in which a presenter still sees the meeting.
import { addStyleSheet } from "../../browser/assets.js";
import { language, t } from "../../i18n.js";
import { captionOf } from "../../state/names.js";
import { windowChanged } from "../../state/room.js";
import { video } from "../devices.js";
import { h } from "../elements.js";
import { mount } from "../render.js";
import { box } from "../widgets.js";
import { featureCards, ownCards } from "./cards.js";
import { indicatorsOf } from "./header.js";
import { trackOfTile } from "./tile.js";
import { describeInput } from "./toolbar.js";

/** @import { Call } from "../../call.js" */

/** @type {{requestWindow: (size: object) => Promise<Window>} | undefined} Safari has none, and floats a single video */
const documents = Reflect.get(globalThis, "documentPictureInPicture");

export const canFloat = () => Boolean(documents || document.pictureInPictureEnabled);

export class FloatingWindow {
  /** @type {Window | undefined} */
  #window;
  #call;

  /** @param {Call} call */
  constructor(call) {
    const { signal } = call;
    this.#call = call;
    for (const type of ["enterpictureinpicture", "leavepictureinpicture"]) {
      document.addEventListener(type, () => this.#report(), { signal, capture: true });
    }
    signal.addEventListener("abort", () => this.#close());
  }

  #report() {
    this.#call.update(windowChanged, { floating: Boolean(this.#window || document.pictureInPictureElement) });
  }

  async toggle() {
    if (this.#call.state.window.floating) return this.#close();
    if (!documents) {
      const single = document.querySelector("#grid li:not(.own, .blank) video");
      if (!(single instanceof HTMLVideoElement)) throw Object.assign(new Error("no video"), { kind: "floatingEmpty" });
      return void await single.requestPictureInPicture();
    }
    const { document: page } = this.#window = await documents.requestWindow({ width: 400, height: 320 });
    const closed = new AbortController();
    this.#window.addEventListener("pagehide", () => {
      this.#window = undefined;
      closed.abort();
      this.#report();
    });
    page.documentElement.lang = language;
    page.title = document.title;
    this.#report();
    mount(page.body, () => floatingView(this.#call), closed);
    await addStyleSheet(page, "floating.css");
  }

  #close() {
    this.#window?.close();
    if (document.pictureInPictureElement) document.exitPictureInPicture();
  }
}

/** @param {Call} call */
function floatingView(call) {
  const { state } = call, { tiles, floating } = state.stage;
  const cards = [...ownCards(call), ...featureCards(call.parts())];
  /** @param {string[]} ids */
  const sentences = (...ids) =>
    indicatorsOf(state).filter(({ id }) => ids.includes(id)).map(({ sentence }) => sentence);
  const status = [
    ...cards.map(({ text }) => text), ...sentences("speaker-muted", "hands"),
    ...state.notices.queue.map(({ text }) => text),
  ];
  const leave = () => {
    call.requestLeave();
    if (document.querySelector("dialog[open]")) window.focus(); // it has a question, as for the last host who leaves
  };
  return [
    h("main", {}, floating.flatMap((key) => tiles.filter((tile) => tile.key === key)).map((tile) =>
      h("figure", { key: tile.key, class: [tile.participant.speaking && !tile.screen && "speaking"] },
        video(trackOfTile(state, tile)), h("figcaption", {}, captionOf(tile.participant.shortName, tile))))),
    h("footer", {},
      h("p", { id: "privacy" }, sentences("recording", "transcribing").filter(Boolean).join(" ")),
      h("p", {}, status.filter(Boolean).join(" ")),
      box("answers", cards.map(({ id, text, answer }) => text && answer
        && h("button", { key: `${id} ${answer.subject}`, class: "primary", onclick: answer.run }, answer.label))),
      [describeInput(call, "microphone"), describeInput(call, "camera")]
        .map(({ label, props }) => h("button", props, label)),
      h("button", { id: "leave", class: "danger", onclick: leave }, t("leave"))),
  ];
}
