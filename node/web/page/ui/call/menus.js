// @ts-check
// The call's popover menus, and its dialog of settings.
import { platform } from "../../browser/platform.js";
import { t } from "../../i18n.js";
import { backgrounds } from "../../media/effects/backgrounds.js";
import { prefer } from "../../state/preferences.js";
import { isCompanion } from "../../state/silence.js";
import { muteSpeaker } from "../../state/speakermute.js";
import { backgroundChooser } from "../backgrounds.js";
import { denoiseCheckbox, deviceSelect, speakerTest, video } from "../devices.js";
import { h, memo } from "../elements.js";
import { fold, returnFocus } from "../popovers.js";
import { unprocessedCheckbox } from "../processing.js";
import { box, checkbox, hint, iconButton } from "../widgets.js";
import { useAudioButton } from "./companion.js";

/** @import { Call } from "../../call.js" */
/** @import { Child, Props } from "../elements.js" */

/** @type {Record<string, number | undefined>} */
const ARROW_STEPS = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 };

/**
 * @param {string} id
 * @param {string} label
 * @param {Props} props
 * @param {Child[]} content
 */
export const menu = (id, label, props, ...content) =>
  h("div", {
    id, class: "menu", popover: "auto", role: "dialog", "aria-label": label, onbeforetoggle: returnFocus, ...props,
  }, content);

/**
 * @param {string} id of a menu
 * @param {string} title
 */
export const titleBar = (id, title) =>
  box("title-bar", h("h2", {}, title),
    iconButton("close", t("close"), { popovertarget: id, popovertargetaction: "hide" }));

/** @param {HTMLElement} popover */
const buttonsOf = (popover) => [...popover.querySelectorAll("button")].filter(({ hidden }) => !hidden);

/**
 * A menu of buttons. The arrow keys move between them, and a click on one closes it.
 * @param {string} id
 * @param {string} label
 * @param {Child[]} buttons
 */
export const buttonMenu = (id, label, ...buttons) => menu(id, label, {
  "data-focus-fallback": "more",
  // It closes before the button acts, because closing it moves the focus.
  connect: (popover) => popover.addEventListener("click", (/** @type {{target: Element}} */ { target }) => {
    if (target.closest("button")) fold(popover);
  }, { capture: true }),
  ontoggle: ({ newState, target }) => newState === "open" && buttonsOf(target)[0].focus(),
  onkeydown(event) {
    const step = ARROW_STEPS[event.key], all = buttonsOf(event.currentTarget);
    if (!step) return;
    event.preventDefault();
    all[(all.indexOf(event.target) + step + all.length) % all.length].focus();
  },
}, buttons);

/**
 * Buttons of a buttonMenu under a heading. It is invisible while all of them are hidden.
 * @param {string} id
 * @param {string} title
 * @param {Child[]} buttons
 */
export const menuGroup = (id, title, ...buttons) =>
  h("div", { class: "menu-group", role: "group", "aria-labelledby": id }, h("h2", { id }, title), buttons);

/**
 * The menus beside the microphone and camera buttons.
 * @param {Call} call
 */
export function deviceMenus(call) {
  const { controller, state: { devices, cameraMenuOpen } } = call, { wanted, filtered } = devices.inputs.camera;
  const preview = cameraMenuOpen ? devices.tracks.camera : null;
  return [
    memo("microphone-menu", [devices, call.state.preferences, isCompanion(call.state)], () =>
      deviceMenu(call, "microphone", audioOptions(call))),
    memo("camera-menu", [devices, preview, backgrounds.state], () => deviceMenu(call, "camera",
      box("look",
        video(preview, { id: "camera-preview", "aria-label": t("previewPicture"), hidden: !preview }),
        h("p", { id: "camera-preview-off" }, !preview && (!wanted ? t("previewOff") : filtered && t("blurLoading")))),
      deviceSelect("camera-now", "camera", devices, controller),
      backgroundChooser("background-", devices, controller))),
  ];
}

/** @param {Call} call */
function audioOptions(call) {
  const { controller, state } = call, { devices, preferences: { speakerMuted } } = state;
  if (isCompanion(state)) return [hint(t("companionStatus")), useAudioButton(call, "companion-stop-menu")];
  return [
    deviceSelect("microphone-now", "microphone", devices, controller),
    !devices.unprocessed && denoiseCheckbox("denoise", devices, controller),
    deviceSelect("speaker-now", "speaker", devices, controller),
    checkbox(t("muteSpeaker"), {
      id: "speaker-mute", checked: speakerMuted, onchange: ({ target }) => call.update(muteSpeaker, target.checked),
    }),
    !speakerMuted && speakerTest("devices-chime", controller),
    unprocessedCheckbox("unprocessed", devices, controller),
  ];
}

/**
 * @param {Call} call
 * @param {"microphone" | "camera"} input
 * @param {Child[]} content
 */
function deviceMenu(call, input, ...content) {
  const id = `${input}-menu`, title = t(`${input}Options`);
  return menu(id, title, {
    class: "menu device-menu", tabindex: -1, "data-focus-fallback": id,
    onbeforetoggle(event) {
      returnFocus(event);
      // Firefox 125 has no anchor positioning.
      const anchor = document.querySelector(`.tools #${input}`) ?? document.querySelector("#more");
      event.target.style.setProperty("--anchor", `${anchor?.getBoundingClientRect().left}px`);
    },
    ontoggle({ newState, target }) {
      if (input === "camera") call.update((state) => { state.cameraMenuOpen = newState === "open"; });
      if (newState === "open") target.focus();
    },
  }, titleBar(id, title), content);
}

/** As with a popover, the browser knows whether it is open. */
export function openSettings() {
  /** @type {HTMLDialogElement} */ (document.getElementById("devices")).showModal();
}

/** @param {Call} call */
export function settingsDialog(call) {
  const { preferences } = call.state;
  /** @type {(id: string, name: "sounds" | "mutedHint" | "singleKeys", label: string, props?: Props) => Child} */
  const option = (id, name, label, props) => checkbox(label, {
    id, checked: preferences[name], onchange: ({ target }) => call.update(prefer, { [name]: target.checked }), ...props,
  });
  return memo("devices", [preferences], () => h("dialog", { id: "devices", "aria-labelledby": "devices-title" },
    box("title-bar",
      h("h2", { id: "devices-title" }, t("openDevices")),
      iconButton("close", t("close"),
        { id: "devices-close", onclick: ({ target }) => target.closest("dialog").close() })),
    option("cues", "sounds", t("cues")),
    option("muted-hint", "mutedHint", t("mutedHintOption")),
    hint(t("shortcutsAlways", { key: platform.apple ? "⌘" : "Ctrl" }), { id: "shortcuts-always" }),
    option("shortcuts", "singleKeys", t("shortcuts"), { "aria-describedby": "shortcuts-hint" }),
    hint(t("shortcutsHint"), { id: "shortcuts-hint" })));
}
