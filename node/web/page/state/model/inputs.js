// @ts-check
// The part of the model that decides which devices are open, and which speaker plays.

/** @import { Device, DeviceKind, Effect, Event, InputName, State } from "./model.js" */

/**
 * @typedef {object} Input
 * @property {boolean} wanted what the button shows. Only the user turns it on.
 * @property {number} wantedAt
 * @property {boolean} mayPrompt the browser has the permission, or the user expects its question
 * @property {boolean} allowed by the moderators
 * @property {boolean} filtered by background blur or the noise filter
 * @property {number} opening the capture that the browser is working on, or 0. Some cameras cannot be opened twice.
 * @property {number} capture the open capture, or 0
 * @property {string} device of the open capture
 * @property {boolean} stale the capture that is open or opening must be replaced
 * @property {boolean} switched the user has not asked for the next capture's device, and is told its name
 * @property {number[]} losses when the last captures ended by themselves
 * @property {string} problem the key of a text that explains why the input is off
 *
 * @typedef {{type: "preview", shown: boolean}
 *   | {type: "want", input: InputName, on: boolean}
 *   | {type: "granted", input: InputName}
 *   | {type: "choose", kind: DeviceKind, device: string}
 *   | {type: "filter", input: InputName, on: boolean}
 *   | {type: "filterFailed", input: InputName, capture: number}
 *   | {type: "companion", on: boolean}
 *   | {type: "unprocessed", on: boolean}
 *   | {type: "dismiss"}
 *   | {type: "devices", devices: Device[]}
 *   | {type: "speakerFailed", device: string}
 *   | {type: "suspended", on: boolean, interrupted: InputName[]}
 *   | {type: "opened", input: InputName, device: string, label: string}
 *   | {type: "openFailed", input: InputName, problem: string}
 *   | {type: "captureEnded", input: InputName, capture: number}
 *   | {type: "allowed", input: InputName, on: boolean, expected?: boolean}
 *   | {type: "entered", input: "microphone", participants: number}
 *   | {type: "moderated", input: InputName, muted: boolean}
 *   | {type: "unpublished", input: InputName, refused: boolean}} InputEvent
 */

/** @type {InputName[]} */
export const INPUTS = ["microphone", "camera", "screen"];
/** A device that ends LOSS_LIMIT times within LOSS_INTERVAL ms is broken, and is not opened again. */
const LOSS_LIMIT = 4, LOSS_INTERVAL = 5000;
/** In participants. Each open microphone adds noise. */
const MUTED_ENTRY_ABOVE = 30;
const MUTED_BY_HOST = { microphone: "mutedByHost", camera: "cameraOffByHost", screen: "screenOffByHost" };
const ASKED_BY_HOST = { microphone: "askedToUnmute", camera: "askedForCamera", screen: "" };

/**
 * @param {boolean} wanted
 * @returns {Input}
 */
export const closedInput = (wanted) => ({
  wanted, wantedAt: 0, mayPrompt: false, allowed: true, filtered: false, opening: 0, capture: 0, device: "", stale: false, switched: false, losses: [], problem: "",
});

/**
 * @param {Input} input
 * @param {string} problem
 */
export function turnOff(input, problem) {
  if (input.wanted) Object.assign(input, { wanted: false, problem });
}

/**
 * A phone in the background keeps its microphone, because it could not open the next one.
 * @param {State} state
 * @param {InputName} name
 */
const mustReplace = ({ inputs, suspended }, name) => inputs[name].stale && !(name === "microphone" && suspended);

/**
 * Returns the chosen device if it is plugged in, and otherwise the default.
 * @param {Pick<State, "devices" | "chosen">} state
 * @param {DeviceKind} kind
 * @returns {Device | undefined}
 */
export function preferred({ devices, chosen }, kind) {
  const candidates = devices.filter((device) => device.kind === kind);
  return candidates.find(({ id }) => id === chosen[kind]) ?? candidates[0];
}

/**
 * @param {State} state
 * @returns {string} the ID of the speaker to play on, or "" for the default
 */
export function speaker(state) {
  const device = preferred(state, "speaker");
  // Without a permission the browser lists nothing, although the speaker may be there.
  return !device || device.id === state.chosen.speaker ? state.chosen.speaker : "";
}

/**
 * @param {State} state
 * @param {Event} event
 * @param {Effect[]} effects
 */
export function applyToInputs(state, event, effects) {
  if ("input" in event) return applyToInput(state, event, effects);
  switch (event.type) {
    case "preview":
      if (state.view !== "call") state.view = event.shown ? "preview" : "closed";
      break;
    case "choose":
      state.chosen[event.kind] = event.device;
      if (event.kind !== "speaker") state.inputs[event.kind].stale = true;
      break;
    case "companion":
      if (event.on !== state.companion) Object.assign(state.inputs.microphone, { wanted: false, problem: "" });
      state.companion = event.on;
      break;
    case "unprocessed":
      state.unprocessed = event.on;
      state.inputs.microphone.stale = true;
      break;
    case "dismiss":
      for (const name of INPUTS) state.inputs[name].problem = "";
      break;
    case "devices":
      followDevices(state, event.devices, effects);
      break;
    case "speakerFailed":
      if (event.device && event.device === speaker(state)) effects.push({ type: "notice", key: "speakerFailed" });
      break;
    case "suspended":
      state.suspended = event.on;
      if (!event.on) for (const name of event.interrupted) state.inputs[name].stale = true;
  }
}

/**
 * @param {State} state
 * @param {Extract<InputEvent, {input: InputName}>} event
 * @param {Effect[]} effects
 */
function applyToInput(state, event, effects) {
  const { inputs, chosen, now, view } = state;
  const name = event.input, input = inputs[name], barred = name === "microphone" && state.companion;
  // Screen readers do not report a button's new label. An input is only announced as on once it is open.
  const announce = () => view === "call" && effects.push({ type: "notice", key: name + (input.wanted ? "On" : "Off") });
  switch (event.type) {
    case "want":
      if (barred && event.on) effects.push({ type: "notice", key: "companionMicrophone" });
      if (barred) break;
      Object.assign(input, { wanted: event.on, wantedAt: now, mayPrompt: true, problem: "", losses: [] });
      if (!event.on || input.capture) announce();
      break;
    case "granted":
      input.mayPrompt = true;
      break;
    case "filter":
      Object.assign(input, { filtered: event.on, stale: true });
      break;
    case "filterFailed":
      if (event.capture !== (input.opening || input.capture)) break;
      Object.assign(input, { opening: 0, stale: true });
      // Noise is only a nuisance, but a background may be private.
      if (input.filtered && name === "camera") turnOff(input, "blurFailed");
      else if (input.filtered) Object.assign(input, { filtered: false, problem: "denoiseFailed" });
      break;
    case "opened":
      Object.assign(input, { capture: input.opening, opening: 0, device: event.device });
      if (mustReplace(state, name) || !input.wanted) break;
      if (name !== "screen" && (input.switched || (chosen[name] && chosen[name] !== event.device))) {
        effects.push({ type: "notice", key: `${name}Switched`, label: event.label });
      }
      announce();
      input.switched = false;
      break;
    case "openFailed":
      input.opening = 0;
      if (!input.stale) turnOff(input, event.problem);
      break;
    case "captureEnded":
      if (event.capture !== input.capture) break;
      Object.assign(input, { stale: true, switched: true, losses: [...input.losses.filter((at) => now - at < LOSS_INTERVAL), now] });
      if (name === "screen") {
        turnOff(input, "");
        announce();
      } else if (input.losses.length >= LOSS_LIMIT) {
        turnOff(input, `${name}Busy`);
      }
      break;
    case "allowed":
      if (event.on && !input.allowed) input.problem = "";
      input.allowed = event.on;
      // A webinar's audience is told why in calmer words.
      if (!event.on && event.expected) Object.assign(input, { wanted: false, problem: "" });
      break;
    case "entered":
      if (event.participants > MUTED_ENTRY_ABOVE) turnOff(input, "mutedOnEntry");
      break;
    case "moderated":
      if (event.muted) turnOff(input, MUTED_BY_HOST[name]);
      else if (!input.wanted) input.problem = barred ? "companionAskedToUnmute" : ASKED_BY_HOST[name];
      break;
    case "unpublished":
      input.stale = true;
      turnOff(input, event.refused ? "trackRefused" : `${name}Forbidden`);
  }
}

/**
 * Switches when the chosen device goes or returns, or the default changes. Safari does not end the track of removed AirPods.
 * @param {State} state
 * @param {Device[]} devices
 * @param {Effect[]} effects
 */
function followDevices(state, devices, effects) {
  const before = { ...state };
  state.devices = devices;
  for (const kind of /** @type {const} */ (["microphone", "camera", "speaker"])) {
    const was = preferred(before, kind), is = preferred(state, kind);
    if (!was || !is) continue; // a permission has changed, or nothing is left to switch to
    // Chromium's "default" keeps its ID, and takes the group of the device that it stands for.
    const changed = was.id !== is.id || was.group !== is.group;
    if (kind === "speaker") {
      if (changed) effects.push({ type: "notice", key: "speakerSwitched", label: is.label });
      continue;
    }
    const input = state.inputs[kind], listed = (/** @type {Device[]} */ list) => list.some(({ id }) => id === input.device);
    // A camera that the user has not chosen may show anything, so it only replaces one that has gone.
    const follow = changed && (kind === "microphone" || is.id === state.chosen.camera);
    const gone = input.capture && listed(before.devices) && !listed(devices);
    if (gone || (follow && (input.capture || input.opening))) input.stale = input.switched = true;
  }
}

/**
 * @param {State} state
 * @param {Effect[]} effects
 */
export function reconcileInputs(state, effects) {
  const inCall = state.view === "call";
  if (!inCall) state.inputs.screen.wanted = false;
  for (const name of INPUTS) {
    const input = state.inputs[name];
    if (!input.allowed) turnOff(input, `${name}Forbidden`);
    const needed = input.wanted && (inCall || (state.view === "preview" && input.mayPrompt)) && !(name === "camera" && state.suspended);
    // A muted microphone stays open, so that unmuting loses no syllable. A camera is closed, so that its light goes off.
    const kept = needed || (name === "microphone" && inCall && input.allowed && !state.companion);
    if (input.capture && (mustReplace(state, name) || !kept)) {
      effects.push({ type: "close", capture: input.capture });
      Object.assign(input, { capture: 0, device: "" });
    }
    if (needed && !input.capture && !input.opening && !state.suspended) {
      Object.assign(input, { opening: ++state.captures, stale: false });
      const unprocessed = name === "microphone" && state.unprocessed;
      effects.push({
        type: "open", input: name, capture: input.opening, device: name === "screen" ? "" : state.chosen[name],
        filtered: input.filtered && !unprocessed, unprocessed,
      });
    }
  }
}
