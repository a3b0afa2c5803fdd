// @ts-check
// The toolbar and its More menu. On a phone, the toolbar has room for six controls, and the others move to the menu.
import { mayPublish, maySetAttributes } from "../../client/participant.js";
import { SOURCES } from "../../client/publications.js";
import { t } from "../../i18n.js";
import { toggleHand } from "../../state/hands.js";
import { onlyListens, mayReact } from "../../state/permissions.js";
import { saveBandwidth } from "../../state/problems.js";
import { REACTIONS } from "../../state/reactions.js";
import { toggleInput } from "../../state/room.js";
import { toggleSelfView } from "../../state/selfview.js";
import { isCompanion } from "../../state/silence.js";
import { toggleView } from "../../state/stage.js";
import { h, memo } from "../elements.js";
import { toolButton } from "../widgets.js";
import { chatToggle } from "./chat.js";
import { companionToggle } from "./companion.js";
import { codeToggle } from "./encryption.js";
import { canFloat } from "./floating.js";
import { buttonMenu, menuGroup, openSettings } from "./menus.js";
import { networkToggle } from "./network.js";
import { peopleToggle } from "./people.js";
import { shortcutOf } from "./shortcuts.js";
import { subtitlesToggle, transcriptToggle } from "./subtitles.js";

/** @import { Call } from "../../call.js" */
/** @import { Props, View } from "../elements.js" */
/** @import { CallParts } from "./screen.js" */

/**
 * The places beside More and Leave on a phone. Each takes the first of its controls that is available, so that the
 * others stay where they are when a webinar's attendee is given a microphone and a camera.
 */
const COMPACT_SEATS = [["microphone", "react"], ["camera", "people-toggle"], ["hand"], ["chat-toggle"]];

/** The symbol and the key of the label of each input's button, while it is on and while it is off. */
const INPUT_BUTTONS = {
  microphone: { on: ["mic", "muteMicrophone"], off: ["mic-off", "unmuteMicrophone"] },
  camera: { on: ["cam", "stopCamera"], off: ["cam-off", "startCamera"] },
  screen: { on: ["screen-off", "stopScreen"], off: ["screen", "startScreen"] },
};

/** @param {View} control */
const idOf = ({ props }) => props.id ?? "";

/**
 * @param {string[]} available the IDs of the controls that are not hidden
 * @returns {string[]} the IDs of those that stay in a phone's toolbar
 */
export const compactSeats = (available) =>
  COMPACT_SEATS.flatMap((ids) => ids.find((id) => available.includes(id)) ?? []);

/**
 * @param {Call} call
 * @param {CallParts} parts
 */
export function toolbar(call, parts) {
  const controls = movableControls(call, parts);
  const seats = call.state.window.compact ? compactSeats(controls.filter(({ props }) => !props.hidden).map(idOf))
    : controls.map(idOf);
  const seated = seats.flatMap((id) => controls.filter((control) => idOf(control) === id));
  const moved = controls.filter((control) => !seated.includes(control));
  return [
    h("section", { class: "tools", "aria-label": t("tools"), "data-focus-fallback": "more" }, [
      ...seated,
      toolButton("more", t("more"), { id: "more", popovertarget: "more-menu" }),
      toolButton("leave", t("leave"), { id: "leave", class: "danger", onclick: () => call.requestLeave() }),
    ].map(withTooltip)),
    memo("react-menu", [], () => reactionMenu(call)),
    buttonMenu("more-menu", t("more"), moreButtons(call, parts, moved)),
  ];
}

/** @param {Call} call */
const reactionMenu = (call) =>
  buttonMenu("react-menu", t("react"), Object.entries(REACTIONS).map(([name, { emoji, text }]) => h("button", {
    type: "button", "aria-label": t(text), title: t(text), "data-reaction": name, onclick: () => call.react(name),
  }, emoji)));

/**
 * A narrow window shows only the icons.
 * @param {View} control whose label, if it has one, is the text of its span
 */
function withTooltip(control) {
  const label = /** @type {View[]} */ (control.children.flat()).find((child) => child?.tag === "span")?.children[0];
  return { ...control, props: { title: label, ...control.props } };
}

/**
 * Returns the controls that are in the toolbar if it has room, in their order. Those that do not apply are hidden, so
 * that their columns stay.
 * @param {Call} call
 * @param {CallParts} parts
 */
function movableControls(call, parts) {
  const { self } = call.state.room, { raiseHand } = call.extension, audience = onlyListens(self);
  return [
    inputButton(call, "microphone", { hidden: audience }),
    optionsButton("microphone", "sound", false), // the audience keeps it, for its speaker
    inputButton(call, "camera", { hidden: audience }),
    optionsButton("camera", "cam", audience),
    inputButton(call, "screen", { hidden: audience || !navigator.mediaDevices?.getDisplayMedia }),
    subtitlesToggle(call),
    toolButton("hand", t(self.hand ? "lowerHand" : "raiseHand"), {
      id: "hand", class: [self.hand && "live"], hidden: !maySetAttributes(self) && !raiseHand,
      "aria-keyshortcuts": shortcutOf("hand"), onclick: () => toggleHand(call, raiseHand),
    }),
    toolButton("react", t("react"), { id: "react", popovertarget: "react-menu", "aria-disabled": !mayReact(self) }),
    peopleToggle(call),
    chatToggle(call),
    h("div", { id: "tools-extra" }, parts.tools),
  ];
}

/**
 * @param {Call} call
 * @param {CallParts} parts
 * @param {View[]} moved the controls that have no room in the toolbar
 */
function moreButtons(call, parts, moved) {
  const { view, lowBandwidth, selfViewHidden } = call.state.preferences, speaker = view === "speaker";
  const subtitles = moved.filter((control) => idOf(control) === "subtitles-toggle");
  const options = moved.filter((control) => idOf(control).endsWith("-options"));
  return [
    menuGroup("more-meeting", t("moreMeeting"),
      moved.filter((control) => !subtitles.includes(control) && !options.includes(control)),
      h("div", { id: "more-extra" }, parts.more),
      codeToggle(call),
      transcriptToggle(call)),
    menuGroup("more-view", t("moreView"),
      subtitles,
      toolButton(speaker ? "grid" : "speaker", t(speaker ? "showGrid" : "showSpeaker"), {
        id: "view", onclick: () => call.update(toggleView),
      }),
      toolButton(selfViewHidden ? "eye" : "eye-off", t(selfViewHidden ? "selfViewShow" : "selfViewHide"), {
        id: "self-view", hidden: onlyListens(call.state.room.self), onclick: () => call.update(toggleSelfView),
      }),
      toolButton("floating", t("floating"), {
        id: "floating", hidden: !canFloat(), onclick: () => call.attempt(() => call.floating.toggle()),
      })),
    menuGroup("more-devices", t("moreDevices"),
      options,
      companionToggle(call),
      toolButton("network", t(lowBandwidth ? "lowBandwidthStop" : "lowBandwidthStart"), {
        id: "low-bandwidth", hidden: isCompanion(call.state), onclick: () => call.update(saveBandwidth, !lowBandwidth),
      }),
      networkToggle(call),
      toolButton("devices", t("openDevices"), { id: "devices-open", onclick: openSettings })),
  ];
}

/**
 * Describes the button of a microphone, a camera or a screen. A forbidden one stays focusable, and its click explains
 * why it does nothing.
 * @param {Call} call
 * @param {keyof typeof INPUT_BUTTONS} input
 */
export function describeInput(call, input) {
  const { wanted } = call.state.devices.inputs[input], [symbol, key] = INPUT_BUTTONS[input][wanted ? "on" : "off"];
  const barred = input === "microphone" && isCompanion(call.state);
  const props = {
    id: input, class: [input === "screen" ? wanted && "live" : !wanted && "off"],
    "aria-disabled": barred || !mayPublish(call.state.room.self, SOURCES[input]),
    onclick: () => call.update(toggleInput, input),
  };
  if (barred) return { symbol, label: t("companionButton"), props: { ...props, title: t("companionMicrophone") } };
  return { symbol, label: t(key), props };
}

/**
 * @param {Call} call
 * @param {keyof typeof INPUT_BUTTONS} input
 * @param {Props} more
 */
function inputButton(call, input, more) {
  const { symbol, label, props } = describeInput(call, input);
  return toolButton(symbol, label, { ...props, "aria-keyshortcuts": shortcutOf(input), ...more });
}

/**
 * It shows an arrow beside its device's button, and the symbol elsewhere; see controls.css.
 * @param {"microphone" | "camera"} input
 * @param {string} symbol
 * @param {boolean} hidden
 */
const optionsButton = (input, symbol, hidden) =>
  h("button", { id: `${input}-options`, type: "button", class: "options", popovertarget: `${input}-menu`, hidden },
    h("svg", { "aria-hidden": true }, h("use", { href: "#i-up" }), h("use", { href: `#i-${symbol}` })),
    h("span", {}, t(`${input}Options`)));
