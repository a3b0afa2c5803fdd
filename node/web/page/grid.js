// The tiles of the current page, for participants and shared screens, and the buttons that turn the pages.
import { t } from "./i18n.js";
import { setChildren } from "./dom.js";
import { Source } from "./messages.js";
import { microphoneOff, pictures, track } from "./roster.js";
import { tabMemory } from "./browser/storage.js";
import { Seating } from "./seating.js";
import { SizeHold } from "./sizehold.js";
import { hands } from "./floor.js";
import { judge, worst } from "./stats.js";
import { Spotlight, arrange, large } from "./stage.js";
import { arrangePair, partnerOf } from "./pair.js";
import { Tile, put } from "./tile.js";
import { Presentation } from "./presentation.js";
import { FloatingWindow } from "./floating.js";
import { caption, memory } from "./names.js";
import { listens } from "./webinar.js";

const $ = (id) => document.getElementById(id);
// The node sends the next larger layer, which can have four times the pixels. On a full page, small tiles therefore
// request this share of their size in CSS pixels, and enlarge the video a little.
const CROWDED_SCALE = 0.8;
const LISTENER_FRAME_RATE = 15; // for those tiles, while the participant is muted
const FULL_SIZE = { width: 7680, height: 4320, fps: 0 };

export class Grid {
  // redraw requests a call of draw. onPin gets the caption of a tile that was pinned or unpinned.
  constructor(redraw, onPin, gone) {
    this.redraw = redraw;
    this.onPin = onPin;
    this.sizeHold = new SizeHold();
    gone.addEventListener("abort", () => clearTimeout(this.holdTimer));
    this.pictures = new Map(); // of all pages, by key
    this.seating = new Seating();
    this.tiles = new Map(); // by picture key
    this.spotlight = new Spotlight();
    this.view = memory.get("view") === "speaker" ? "speaker" : "grid";
    this.pinned = "";
    this.lowBandwidth = tabMemory.get("low-bandwidth") === "on"; // receives no cameras
    this.presentation = new Presentation(redraw, gone);
    this.floating = new FloatingWindow(redraw, gone);
    const sizes = new ResizeObserver(redraw);
    sizes.observe($("grid"));
    gone.addEventListener("abort", () => sizes.disconnect());
    document.addEventListener("visibilitychange", redraw, { signal: gone });
    for (const [id, step] of [["page-previous", -1], ["page-next", 1]]) {
      $(id).addEventListener("click", () => {
        this.seating.turn(step);
        redraw();
      }, { signal: gone });
    }
  }

  setView(view) {
    this.view = view;
    memory.set("view", view);
  }

  // pin keeps a tile large until it is unpinned or its track ends.
  pin(key) {
    this.pinned = this.pinned === key ? "" : key;
    const { person, screen, mine } = this.pictures.get(key);
    this.onPin(caption(person.name, screen, mine));
  }

  draw(session, controller) {
    const { roster, media, paused, stats } = session;
    const people = roster.list().filter((person) => !listens(person)), waiting = hands(roster.list()),
      now = performance.now();
    this.pictures = new Map(people.flatMap((person) =>
      pictures(person).map((picture) => [picture.key, { ...picture, person, mine: person.identity === roster.me }])));
    if (!this.pictures.has(this.pinned)) this.pinned = "";
    const speaker = this.spotlight.follow(people.filter((p) => p.identity !== roster.me), now);
    const partner = this.pinned ? "" : partnerOf([...this.pictures.values()]);
    const stage = partner || large([...this.pictures.values()], { pinned: this.pinned, view: this.view, speaker });
    const staged = this.pictures.get(stage), presenting = Boolean(staged?.screen && !staged.mine);
    const expanded = this.presentation.layOut(presenting);
    const { width, height } = $("grid").getBoundingClientRect();
    const count = expanded ? 1 : this.pictures.size;
    const layout = partner ? arrangePair(width, height) : arrange(count, width, height, Boolean(stage));
    $("grid").classList.toggle("pair", Boolean(partner));
    this.show(expanded ? [stage] : this.seating.update(this.pictures, stage, layout.seats, now));
    this.presentation.attach(presenting ? this.tiles.get(stage).viewport : null);
    for (const [key, tile] of this.tiles) {
      const picture = this.pictures.get(key), { person, sid, screen, mine } = picture;
      tile.element.classList.toggle("big", key === stage);
      const video = mine ? controller.track(screen ? "screen" : "camera") : (screen || !this.lowBandwidth) && media.get(sid);
      tile.draw(picture, video, paused, {
        pinned: key === this.pinned, quality: quality(picture, stats), turn: screen ? 0 : waiting.indexOf(person) + 1,
      });
    }
    this.resize(layout);
    this.drawPager();
    const { sizes, remaining } = this.sizeHold.update(this.videos(session.subscriptions), Boolean(staged?.screen), now);
    session.watch(sizes);
    clearTimeout(this.holdTimer);
    if (remaining) this.holdTimer = setTimeout(this.redraw, remaining);
  }

  // videos returns the size to request for each remote video on the page, by track sid. It is 0 in a background
  // tab, and behind a panel that covers the grid, unless the floating window is open.
  videos(subscriptions) {
    const visible = this.floating.open || document.visibilityState === "visible" && getComputedStyle($("grid")).visibility === "visible";
    const sizes = new Map();
    for (const [key, { video, element }] of this.tiles) {
      const { person, sid, screen, mine } = this.pictures.get(key), camera = track(person, Source.CAMERA)?.sid;
      // A camera that is turned off keeps its subscription, and so returns without a negotiation.
      if (mine || (this.lowBandwidth && !screen) || !(sid || subscriptions.has(camera))) continue;
      // A screen's lower layer is made for slow lines, whatever the size of the stage.
      if (visible && screen && element.classList.contains("big")) {
        sizes.set(sid, FULL_SIZE);
        continue;
      }
      const crowded = this.seating.pages > 1 && !element.classList.contains("big");
      const scale = !visible ? 0 : crowded ? CROWDED_SCALE : devicePixelRatio;
      const fps = crowded && microphoneOff(person) ? LISTENER_FRAME_RATE : 0;
      sizes.set(sid || camera, { width: Math.round(video.clientWidth * scale), height: Math.round(video.clientHeight * scale), fps });
    }
    return sizes;
  }

  // show creates, removes and orders the tiles.
  show(keys) {
    for (const [key, tile] of this.tiles) if (!keys.includes(key)) tile.video.srcObject = null;
    this.tiles = new Map(keys.map((key) => [key, this.tiles.get(key) || new Tile(key, this.pictures.get(key).screen, () => this.pin(key))]));
    setChildren($("grid"), [...this.tiles.values()].map((tile) => tile.element), $("grid"));
  }

  resize({ side, tile, big = tile }) {
    const sizes = { tile: tile.width, "tile-height": tile.height, big: big.width, "big-height": big.height };
    for (const [name, value] of Object.entries(sizes)) $("grid").style.setProperty(`--${name}`, `${value}px`);
    $("grid").classList.toggle("side", side);
  }

  drawPager() {
    const { page, pages } = this.seating;
    if (pages === 1 && $("pager").contains(document.activeElement)) $("grid").focus();
    $("pager").hidden = pages === 1;
    // The number of pages changes as participants join, which is announced only to a user who is turning them.
    $("page-number").ariaLive = $("pager").contains(document.activeElement) ? "polite" : "off";
    put($("page-number"), t("pageOf", { n: page + 1, total: pages }));
  }

  // react shows a reaction on the tile of its sender.
  react(identity, name) {
    const tile = this.tiles.get(identity);
    if (tile) tile.react(name);
  }

  clear() { this.show([]); }
}

// quality is the connection quality that the node reports for a person. Without a report it is
// measured here, from our connection or from the received track. A shared screen can stand
// still without a problem.
function quality({ person, sid, screen, mine }, stats) {
  if (mine) return worst(person.quality, stats.mine.quality);
  if (person.quality) return person.quality;
  const got = stats.pictures.get(sid);
  return got ? judge(screen ? { loss: got.loss } : { loss: got.loss, freeze: got.freeze }) : "";
}
