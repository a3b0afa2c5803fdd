// @ts-check
// The form before the call: a preview and the Join button, followed by the options that few users need.
import { millis, t } from "../i18n.js";
import { measureLevel } from "../media/level.js";
import { chosenRegion, delayOf, editFields, nearestRegion } from "../state/lobby.js";
import { capital } from "../state/names.js";
import { lobbyBackgrounds } from "./backgrounds.js";
import { denoiseCheckbox, deviceSelect, speakerTest, video } from "./devices.js";
import { h } from "./elements.js";
import { unprocessedCheckbox } from "./processing.js";
import { box, checkbox, heading, hint, icon, toolButton } from "./widgets.js";

/** @import { Lobby } from "../lobby.js" */
/** @import { Fields } from "../state/lobby.js" */
/** @import { Child, Props } from "./elements.js" */

/**
 * @typedef {object} LobbyParts what an entry module adds to the form
 * @property {string} [title]
 * @property {number} [nameLimit] in characters
 * @property {boolean} [listens] the user needs no devices
 * @property {Child} [notice] follows the title
 * @property {Child} [waiting] replaces the fields and the Join button
 * @property {Child} [terms] follows the Join button
 * @property {Child} [extra] comes last
 * @property {string} [home] the URL of a start page
 */

const DEVICES = /** @type {const} */ (["microphone", "camera"]);
/** In characters. */
const NAME_LIMIT = 80, ROOM_LIMIT = 120;
/** How much of its level the meter keeps from one reading to the next. */
const METER_DECAY = 0.8;

/**
 * @param {Lobby} lobby
 * @param {() => LobbyParts} [partsView]
 */
export function lobbyView(lobby, partsView) {
  if (!lobby.state.shown) return h("main", { id: "lobby", hidden: true });
  const parts = partsView?.() ?? {};
  const { message, failed, otherTab, devices: { companion } } = lobby.state;
  const waiting = Boolean(parts.waiting), listens = Boolean(parts.listens);
  return h("main", { id: "lobby" },
    h("header", { class: "brand" }, icon("knot"), h("p", { class: "wordmark" }, "maille"), h("p", {}, t("tagline"))),
    h("form", { id: "join", class: [listens && "listens"], novalidate: true, onsubmit: (event) => submit(lobby, event) },
      box("join-head",
        heading("h1", parts.title ?? t("joinTitle"), { id: "join-title", dir: "auto" }),
        parts.notice,
        h("p", { id: "problem", class: ["alert", !failed && "calm"], role: "alert", hidden: !message }, message),
        h("p", { id: "other-tab", class: "alert calm", role: "status", hidden: !otherTab || companion }, t("otherTab")),
        parts.waiting),
      preview(lobby, listens),
      identityFields(lobby, parts.nameLimit ?? NAME_LIMIT, waiting),
      joinButton(lobby, waiting),
      box("join-terms", !waiting && parts.terms, companionChoice(lobby)),
      h("div", { id: "join-options" }, !listens && deviceOptions(lobby), regionChoice(lobby)),
      h("div", { id: "join-extra", hidden: waiting }, parts.extra)),
    parts.home && h("a", { id: "home-link", href: parts.home }, t("homeLink")),
    h("p", { class: "hint translation" }, t("translationNote")));
}

/**
 * @param {Lobby} lobby
 * @param {SubmitEvent} event
 */
function submit(lobby, event) {
  event.preventDefault();
  const form = /** @type {HTMLFormElement} */ (event.target);
  const overlong = [...form.querySelectorAll("input")].find(({ validity }) => validity.tooLong);
  if (overlong) return void overlong.reportValidity();
  // A password manager can fill a field without an event.
  const data = new FormData(form), read = (/** @type {keyof Fields} */ name) => String(data.get(name));
  lobby.update(editFields, { name: read("name"), room: read("room"), token: read("token") });
  lobby.submit();
}

/**
 * @param {Lobby} lobby
 * @param {boolean} hidden
 */
function joinButton(lobby, hidden) {
  const { joining } = lobby.state, delay = hidden ? "" : delayOf(lobby.state);
  return h("div", { class: "join-action", hidden, "data-focus-fallback": "go" },
    h("p", { id: "join-delay", class: "alert calm", role: "status" }, delay && t(delay)),
    // The attribute "disabled" would drop the keyboard focus.
    h("button", { id: "go", class: "primary", type: "submit", "aria-disabled": joining || null },
      t(joining ? "joining" : "join")),
    delay && h("button", { id: "cancel-join", type: "button", onclick: () => lobby.cancel() }, t("cancel")));
}

/**
 * @param {Lobby} lobby
 * @param {number} nameLimit
 * @param {boolean} hidden
 */
function identityFields(lobby, nameLimit, hidden) {
  const { fields, editable, missing } = lobby.state, fixedRoom = !editable.includes("room");
  /** @type {(name: keyof Fields, props: Props) => Child} */
  const field = (name, props) => [
    h("label", { for: name, hidden: props.hidden }, t(name)),
    h("input", {
      id: name, name, defaultValue: fields[name], oninput: ({ target }) => lobby.edit({ [name]: target.value }),
      ...props,
      ...missing === name && { "aria-invalid": true, "aria-describedby": "problem" },
    }),
  ];
  const literal = { autocomplete: "off", spellcheck: "false" };
  return h("div", { class: "who-part", hidden },
    field("name", {
      dir: "auto", autocomplete: "name", maxlength: nameLimit, required: true, readonly: !editable.includes("name"),
    }),
    field("room", { ...literal, autocapitalize: "none", maxlength: ROOM_LIMIT, required: true, hidden: fixedRoom }),
    h("div", { id: "token-part", hidden: !editable.includes("token") },
      field("token", { ...literal, "aria-describedby": "token-hint" }), hint(t("tokenHint"), { id: "token-hint" })));
}

/** @param {Lobby} lobby */
const companionChoice = (lobby) => box("companion-part",
  checkbox(t("companionStart"), {
    id: "with-companion", checked: lobby.state.devices.companion, "aria-describedby": "companion-hint",
    onchange: ({ target }) => lobby.chooseCompanion(target.checked),
  }),
  hint(t("companionHint"), { id: "companion-hint" }));

/**
 * The camera's video and the microphone's level, with their switches.
 * @param {Lobby} lobby
 * @param {boolean} hidden
 */
function preview(lobby, hidden) {
  const { controller, state: { devices, deviceNotice } } = lobby, { inputs, tracks: { microphone, camera } } = devices;
  const blurLoads = inputs.camera.filtered && inputs.camera.opening;
  const problems = [...new Set(DEVICES.map((input) => inputs[input].problem))].filter(Boolean).map((key) => t(key));
  const allow = () => DEVICES.forEach((input) => controller.dispatch({ type: "granted", input }));
  /** @param {"microphone" | "camera"} input */
  const toggle = (input) => {
    const { wanted } = inputs[input], symbol = `${input === "camera" ? "cam" : "mic"}${wanted ? "" : "-off"}`;
    const barred = input === "microphone" && devices.companion;
    return toolButton(symbol, t(input), {
      id: `with-${input}`, class: ["tool", !wanted && "off"], role: "switch", "aria-checked": wanted,
      "aria-disabled": barred || null, "aria-describedby": barred ? "companion-hint" : null,
      onclick() {
        lobby.set({ deviceNotice: barred ? t("companionHint") : "" });
        if (!barred) controller.choose({ type: "want", input, on: !wanted });
      },
    });
  };
  return h("fieldset", { id: "setup", hidden },
    h("legend", { class: "quiet" }, t("devices")),
    box("look",
      video(camera, { id: "mirror", "aria-label": t("previewPicture"), hidden: !camera }),
      h("p", { id: "preview-off", hidden: Boolean(camera) },
        t(!inputs.camera.wanted ? "previewOff" : blurLoads ? "blurLoading" : "previewWaits")),
      h("button", {
        id: "preview-start", type: "button", onclick: allow, "data-focus-fallback": "with-microphone",
        hidden: !DEVICES.some((input) => inputs[input].wanted && !inputs[input].mayPrompt),
      }, t("previewStart"))),
    box("switches", DEVICES.map(toggle), levelMeter(microphone)),
    hint([...problems, deviceNotice].join(" ").trim(), { id: "preview-problem", role: "status" }));
}

/** @param {Lobby} lobby */
function deviceOptions(lobby) {
  const { controller, state: { devices } } = lobby;
  return h("div", { oninput: () => lobby.set({ deviceNotice: "" }) },
    lobbyBackgrounds(devices, controller),
    h("details", {},
      h("summary", { id: "devices-choose" }, t("chooseDevices")),
      deviceSelect("camera-choice", "camera", devices, controller),
      !devices.companion && [
        deviceSelect("microphone-choice", "microphone", devices, controller),
        deviceSelect("speaker-choice", "speaker", devices, controller),
        speakerTest("chime", controller),
        box("processing-part",
          !devices.unprocessed && denoiseCheckbox("with-denoise", devices, controller),
          unprocessedCheckbox("with-unprocessed", devices, controller)),
      ]));
}

/**
 * Like a video, the meter plays its track by itself. It keeps its place without one.
 * @param {MediaStreamTrack | null} track
 */
function levelMeter(track) {
  /** @type {(meter: HTMLMeterElement, signal: AbortSignal) => unknown} */
  const connect = (meter, signal) => track && measureLevel(track, (level) => {
    meter.value = Math.max(Math.min(1, level), meter.value * METER_DECAY);
  }, signal);
  return h("p", { id: "level-part", class: "level", style: { visibility: track ? undefined : "hidden" } },
    h("label", { for: "level" }, t("level")), h("meter", { id: "level", key: track?.id, min: 0, max: 1, connect }));
}

/** @param {Lobby} lobby */
function regionChoice(lobby) {
  const { regions } = lobby.state, chosen = chosenRegion(lobby.state);
  const nearest = regions.every(({ rtt }) => rtt !== null) ? nearestRegion(lobby.state) : undefined;
  const group = { role: "radiogroup", "aria-labelledby": "regions-open", "aria-describedby": "region-hint" };
  return h("details", { id: "regions", hidden: regions.length < 2 },
    h("summary", { id: "regions-open" }, t("region")),
    hint(t("regionHint"), { id: "region-hint" }),
    h("div", { id: "region-list", class: "choices", ...group }, regions.map((entry, i) => {
      const { region, rtt } = entry;
      const distance = rtt === null ? t("measuring") : Number.isNaN(rtt) ? t("away") : millis(rtt);
      // A click on the region that is already checked makes it the user's choice too, but is no change.
      const onclick = () => lobby.set({ wantedRegion: region });
      return h("label", { key: region, class: "choice" },
        h("input", { type: "radio", name: "region", value: i, checked: entry === chosen, onclick }),
        h("span", {}, capital(region)),
        h("span", { class: "detail" }, entry === nearest ? `${distance} · ${t("nearest")}` : distance));
    })));
}
