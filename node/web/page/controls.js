// The buttons of the meeting and their keys.
import { t } from "./i18n.js";
import { Source } from "./client/messages.js";
import { memory } from "./names.js";
import { reactions, reactionKeys } from "./floor.js";
import { chime } from "./media/cues.js";
import { Choosers } from "./devices.js";
import { connectDeviceMenus } from "./devicemenus.js";
import { mayPublish } from "./client/roster.js";
import { platform } from "./browser/platform.js";
import { fold } from "./dom.js";
import { buttonFor, shortcutNames } from "./shortcuts.js";
import { put } from "./tile.js";
import { Toolbar } from "./toolbar.js";
import { listens, mayReact } from "./webinar.js";

const $ = (id) => document.getElementById(id);

export class Controls {
  // acts has a function for each button id; react(name) sends a reaction.
  constructor(acts, react, controller, gone) {
    const on = (target, kind, act) => target.addEventListener(kind, act, { signal: gone });
    for (const [id, act] of Object.entries(acts)) on($(id), "click", () => act());
    // The menu closes before the button acts, because closing it moves the focus.
    $("more-menu").addEventListener("click", (event) => {
      if (event.target.closest("button")) fold($("more-menu"));
    }, { signal: gone, capture: true });
    $("react-menu").replaceChildren(...Object.keys(reactions).map((name) => {
      const button = document.createElement("button");
      button.type = "button";
      button.textContent = reactions[name];
      button.setAttribute("aria-label", t(reactionKeys[name]));
      button.title = t(reactionKeys[name]);
      button.dataset.reaction = name;
      on(button, "click", () => {
        react(name);
        fold($("react-menu"));
      });
      return button;
    }));
    for (const menu of [$("react-menu"), $("more-menu")]) {
      on(menu, "toggle", (event) => { if (event.newState === "open") menu.querySelector("button:not([hidden])").focus(); });
      on(menu, "keydown", (event) => arrows(menu, event));
    }
    on(document.querySelector("#meeting .skip"), "click", (event) => {
      event.preventDefault(); // the URL's fragment names the room
      document.querySelector(".tools button:not([hidden])").focus();
    });
    this.toolbar = new Toolbar(gone);
    connectDeviceMenus(controller, gone);
    on($("devices-close"), "click", () => $("devices").close());
    on($("devices-chime"), "click", () => chime(controller));
    $("shortcuts").checked = memory.get("shortcuts") === "on";
    const key = platform.apple ? "⌘" : "Ctrl";
    put($("shortcuts-always"), t("shortcutsAlways", { key }));
    for (const [id, keys] of shortcutNames(platform.apple)) $(id).setAttribute("aria-keyshortcuts", keys);
    on($("shortcuts"), "change", () => memory.set("shortcuts", $("shortcuts").checked ? "on" : "off"));
    on(document, "keydown", (event) => this.pressed(event));
    this.choosers = new Choosers({
      camera: $("camera-now"), microphone: $("microphone-now"), speaker: $("speaker-now"),
    }, controller, gone);
  }

  // pressed handles a shortcut. Single keys do not count while the user is typing.
  pressed(event) {
    if ($("meeting").hidden) return;
    const singleKeys = $("shortcuts").checked && !event.target.closest("input, textarea, select, dialog[open], [contenteditable]");
    const id = buttonFor(event, { apple: platform.apple, singleKeys });
    if (!id || $(id).hidden || $(id).disabled) return;
    event.preventDefault();
    if (!event.repeat) $(id).click();
  }

  draw({ self }, inputs, { view, lowBandwidth }, mayRaise) {
    const set = (id, icon, label) => {
      const use = $(id).querySelector("use");
      if (use.getAttribute("href") !== icon) use.setAttribute("href", icon); // setting it rebuilds and repaints the icon
      put($(id).querySelector("span"), label);
    };
    const mic = inputs.microphone.wanted, cam = inputs.camera.wanted, screen = inputs.screen.wanted;
    const hand = Boolean(self && self.hand);
    set("microphone", mic ? "#i-mic" : "#i-mic-off", t(mic ? "muteMicrophone" : "unmuteMicrophone"));
    set("camera", cam ? "#i-cam" : "#i-cam-off", t(cam ? "stopCamera" : "startCamera"));
    set("screen", screen ? "#i-screen-off" : "#i-screen", t(screen ? "stopScreen" : "startScreen"));
    set("hand", "#i-hand", t(hand ? "lowerHand" : "raiseHand"));
    set("view", view === "speaker" ? "#i-grid" : "#i-speaker", t(view === "speaker" ? "showGrid" : "showSpeaker"));
    set("low-bandwidth", "#i-network", t(lowBandwidth ? "lowBandwidthStop" : "lowBandwidthStart"));
    $("microphone").classList.toggle("off", !mic);
    $("camera").classList.toggle("off", !cam);
    $("screen").classList.toggle("live", screen);
    $("hand").classList.toggle("live", hand);
    // These buttons stay focusable, and explain why they do nothing.
    $("microphone").ariaDisabled = String(!mayPublish(self, Source.MICROPHONE));
    $("camera").ariaDisabled = String(!mayPublish(self, Source.CAMERA));
    $("screen").ariaDisabled = String(!mayPublish(self, Source.SCREEN_SHARE));
    for (const label of document.querySelectorAll(".tools button > span")) label.parentElement.title = label.textContent;
    $("hand").hidden = !mayRaise;
    $("react").ariaDisabled = String(!mayReact(self));
    $("microphone").hidden = $("camera").hidden = listens(self);
    $("screen").hidden = listens(self) || !(navigator.mediaDevices && navigator.mediaDevices.getDisplayMedia);
    $("camera-options").hidden = listens(self); // the audience keeps the other menu, for its speaker
    this.toolbar.arrange();
  }

  close() {
    for (const id of ["react-menu", "more-menu", "microphone-menu", "camera-menu", "status"]) fold($(id));
    $("devices").close();
  }
}

// arrows moves the focus between the buttons of a menu.
function arrows(menu, event) {
  const step = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 }[event.key];
  if (!step) return;
  const all = [...menu.querySelectorAll("button:not([hidden])")], at = all.indexOf(document.activeElement);
  event.preventDefault();
  all[(at + step + all.length) % all.length].focus();
}
