// The tiles of the current page, for participants and shared screens, and the buttons that turn the pages.
import { t } from "./i18n.js";
import { setChildren } from "./dom.js";
import { Source } from "./client/messages.js";
import { microphoneOff, pictures, track } from "./client/roster.js";
import { tabMemory } from "./browser/storage.js";
import { Seating } from "./state/layout/seating.js";
import { SizeHold } from "./state/layout/sizehold.js";
import { hands } from "./floor.js";
import { knowsAllHands } from "./hands.js";
import { arrangePinned } from "./state/layout/pinnedlayout.js";
import { PIN_LIMIT, Pins } from "./state/layout/pins.js";
import { judge, worst } from "./client/stats.js";
import { Spotlight, arrange, large } from "./state/layout/stage.js";
import { arrangePair, partnerOf } from "./state/layout/pair.js";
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
  // redraw requests a call of draw. onPin gets the notice about a tile that was pinned or unpinned.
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
    this.pins = new Pins();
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

  pin(key) {
    const picture = this.pictures.get(key), name = caption(picture.person.name, picture.screen, picture.mine);
    const done = this.pins.toggle(picture);
    this.onPin(t(!done ? "pinLimit" : this.pins.has(key) ? "nowPinned" : "nowUnpinned", { name, n: PIN_LIMIT }));
  }

  receives({ key, screen }) { return screen || !this.lowBandwidth || this.pins.interpreters.includes(key); }

  draw(session, controller) {
    const { roster, media, paused, stats } = session;
    const people = roster.list().filter((person) => !listens(person)), waiting = hands(roster.list()),
      now = performance.now();
    this.pictures = new Map(people.flatMap((person) =>
      pictures(person).map((picture) => [picture.key, { ...picture, person, mine: person.identity === roster.me }])));
    this.pins.follow(this.pictures);
    const pinned = this.pins.staged(this.pictures);
    const speaker = this.spotlight.follow(people.filter((p) => p.identity !== roster.me), now);
    const partner = pinned ? "" : partnerOf([...this.pictures.values()]);
    const stage = partner || large([...this.pictures.values()], { pinned, view: this.view, speaker });
    const staged = this.pictures.get(stage), presenting = Boolean(staged?.screen && !staged.mine);
    const expanded = this.presentation.layOut(presenting);
    const { width, height } = $("grid").getBoundingClientRect();
    const kept = this.pins.beside(stage), fixed = stage ? [stage, ...kept] : kept;
    const count = expanded ? fixed.length : this.pictures.size;
    const layout = partner ? arrangePair(width, height)
      : stage && kept.length ? arrangePinned(Math.min(count - 1, kept.length + 1), width, height)
      : arrange(count, width, height, Boolean(stage));
    $("grid").classList.toggle("pair", Boolean(partner));
    const seats = Math.max(1, layout.seats - kept.length);
    this.show(expanded ? fixed : this.seating.update(this.pictures, fixed, seats, now));
    this.presentation.attach(presenting ? this.tiles.get(stage).viewport : null);
    for (const [key, tile] of this.tiles) {
      const picture = this.pictures.get(key), { person, sid, screen, mine } = picture;
      tile.element.classList.toggle("big", key === stage);
      const video = mine ? controller.track(screen ? "screen" : "camera") : this.receives(picture) && media.get(sid);
      tile.draw(picture, video, paused, {
        pinned: this.pins.has(key), quality: quality(picture, stats), raised: !screen && person.hand > 0,
        turn: knowsAllHands(session.self) ? waiting.indexOf(person) + 1 : 0,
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
      if (mine || !this.receives(this.pictures.get(key)) || !(sid || subscriptions.has(camera))) continue;
      // A screen's lower layer is made for slow lines, whatever the size of the stage.
      if (visible && screen && element.classList.contains("big")) {
        sizes.set(sid, FULL_SIZE);
        continue;
      }
      const crowded = this.seating.pages > 1 && !element.matches(".big, .pinned");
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
    $("page-number").dataset.short = `${page + 1}/${pages}`;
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
