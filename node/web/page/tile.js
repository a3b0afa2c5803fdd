// One tile: a video with the name and the connection quality of the person.
import { t } from "./i18n.js";
import { showVideo } from "./media/playback.js";
import { microphoneOff } from "./client/roster.js";
import { caption, marks, place } from "./names.js";
import { drawAvatar } from "./avatar.js";
import { reactions } from "./floor.js";

const $ = (id) => document.getElementById(id);
const FLOAT = 4000; // ms that a reaction is seen
const FLOATING = 6; // reactions on a tile at once

export class Tile {
  constructor(key, screen, onPin) {
    const element = $("tile").content.cloneNode(true).querySelector("li");
    const get = (name) => element.querySelector(name);
    Object.assign(this, {
      key, element, screen, video: get("video"), face: get(".face"), paused: get(".paused"),
      who: get(".who"), where: get(".where"), state: get(".state"), hand: get(".hand"), pin: get(".pin"), float: get(".float"),
      viewport: get(".viewport"), bars: get(".bars"), mark: get(".mark"),
    });
    element.classList.toggle("screen", screen);
    for (const event of ["loadedmetadata", "resize"]) this.video.addEventListener(event, () => this.reveal());
    this.pin.addEventListener("click", () => onPin(key));
    element.addEventListener("dblclick", (event) => { if (!event.target.closest("button")) onPin(key); });
  }

  // draw gets the track and {pinned, quality, raised, turn}, where turn is the person's
  // place among the raised hands, or 0 if it is unknown.
  draw({ sid, screen, person, mine }, track, paused, { pinned, quality, raised, turn }) {
    showVideo(this.video, track || null);
    const { classList } = this.element, silent = microphoneOff(person) && !screen;
    classList.toggle("mirror", Boolean(mine && !screen));
    classList.toggle("own", mine);
    this.reveal();
    classList.toggle("speaking", person.speaking && !screen);
    classList.toggle("weak", quality === "poor");
    classList.toggle("muted", silent);
    classList.toggle("pinned", pinned);
    this.bars.dataset.quality = quality;
    const name = caption(person.shortName, screen, mine);
    const state = [
      silent && t("micOff"), !screen && person.speaking && t("speaking"), quality === "poor" && t("weak"),
      quality === "fair" && t("fair"), raised && t(turn ? "handUp" : "handRaised", { n: turn }), pinned && t("pinned"),
    ].filter(Boolean);
    drawAvatar(this.face, person.shortName);
    put(this.mark, marks(person));
    put(this.paused, sid && paused.has(sid) ? t("paused") : "");
    put(this.who, name);
    put(this.where, person.region ? place(person) : "");
    put(this.state, state.length ? `, ${state.join(", ")}` : "");
    put(this.hand.querySelector("span"), turn ? String(turn) : "");
    this.hand.hidden = !raised;
    this.pin.setAttribute("aria-pressed", String(pinned));
    this.pin.setAttribute("aria-label", t("pin", { name }));
    this.pin.title = t(pinned ? "unpinShort" : "pinShort");
  }

  // reveal shows the name until there is a video, because a track exists before its first
  // frame.
  reveal() {
    this.element.classList.toggle("blank", !this.video.srcObject || !this.video.videoWidth);
    this.element.classList.toggle("upright", this.video.videoHeight > this.video.videoWidth);
  }

  // react shows a reaction over the video.
  react(name) {
    const mark = document.createElement("span");
    mark.textContent = reactions[name];
    while (this.float.children.length >= FLOATING) this.float.firstElementChild.remove();
    this.float.append(mark);
    setTimeout(() => mark.remove(), FLOAT);
  }
}

// put changes a text only if it differs, so that screen readers do not repeat it.
export function put(element, text) { if (element.textContent !== text) element.textContent = text; }
