// @ts-check
// The choice of a background, in the lobby and in the call's camera menu.
import { t } from "../i18n.js";
import { BLUR, OWN, backgrounds } from "../media/effects/backgrounds.js";
import { drawCropped } from "../media/effects/canvas.js";
import { FILE_SIZE_LIMIT, PIXEL_LIMIT } from "../browser/imagefile.js";
import { SCENES, drawScene } from "../media/effects/scenes.js";
import { h } from "./elements.js";
import { box, hint, icon } from "./widgets.js";

/** @import { Controller } from "../media/controller.js" */
/** @import { Devices } from "../state/call.js" */
/** @import { Child } from "./elements.js" */

/** @typedef {{id: string, label: string, thumbnail: Child}} Option */

const NONE = "none";
/** In pixels: twice the size on screen. */
const THUMBNAIL_SIZE = { width: 192, height: 108 };
const LIMITS = { megabytes: FILE_SIZE_LIMIT / 1e6, megapixels: PIXEL_LIMIT / 1e6 };

/** @type {WeakMap<HTMLCanvasElement, HTMLCanvasElement>} the image that each thumbnail shows */
const drawnImages = new WeakMap();

/** @param {string} id of a scene */
const sceneThumbnail = (id) =>
  h("canvas", { ...THUMBNAIL_SIZE, connect: (canvas) => drawScene(canvas.getContext("2d"), id) });

/**
 * The Content-Security-Policy allows no blob: URL in an img.
 * @param {HTMLCanvasElement} image
 */
const ownThumbnail = (image) => h("canvas", {
  ...THUMBNAIL_SIZE,
  sync(canvas) {
    if (drawnImages.get(canvas) !== image) drawCropped(canvas.getContext("2d"), image);
    drawnImages.set(canvas, image);
  },
});

/** @returns {Option[]} */
function options() {
  const { brand, own } = backgrounds.state;
  /** @type {(id: string, thumbnail: Child) => Option} */
  const builtIn = (id, thumbnail) => ({ id, label: t(`background_${id}`), thumbnail });
  return [
    builtIn(NONE, icon("cam")),
    builtIn(BLUR, h("span", { class: "blurred" }, sceneThumbnail("office"))),
    ...[...SCENES.keys()].map((id) => builtIn(id, sceneThumbnail(id))),
    // These are only downloaded once the user opens the chooser.
    ...brand.map(({ url, name }) =>
      ({ id: url, label: name, thumbnail: h("img", { loading: "lazy", alt: "", src: url }) })),
    ...own ? [builtIn(OWN, ownThumbnail(own))] : [],
  ];
}

/** @param {Devices} devices */
const chosenOf = ({ inputs }) => (inputs.camera.filtered ? backgrounds.state.chosen : NONE);

/**
 * On a node without the libraries, the user must still be able to turn the filter off.
 * @param {Devices} devices
 */
const isOffered = ({ inputs }) => "effects" in document.body.dataset || inputs.camera.filtered;

/**
 * The model reopens the camera for each such event, so only a change is sent.
 * @param {Controller} controller
 * @param {boolean} on
 */
function setFilter(controller, on) {
  if (controller.state.inputs.camera.filtered !== on) controller.choose({ type: "filter", input: "camera", on });
}

/**
 * The arrow keys select as they move. Wrapping around from the last option to "None" would show the room.
 * @param {KeyboardEvent} event
 */
function stopAtEnd(event) {
  if (event.key === "ArrowRight" || event.key === "ArrowDown") event.preventDefault();
}

/**
 * @param {string} prefix of the IDs
 * @param {Devices} devices
 * @param {Controller} controller
 */
export function backgroundChooser(prefix, devices, controller) {
  const chosen = chosenOf(devices), all = options(), { brand, problem } = backgrounds.state;
  const mayHaveText = chosen === OWN || brand.some(({ url }) => url === chosen);
  /** @param {string} id */
  function choose(id) {
    if (id !== NONE) backgrounds.choose(id);
    setFilter(controller, id !== NONE);
  }
  const radios = all.map(({ id, label, thumbnail }, i) => h("label", { key: id, class: "choice", title: label },
    h("input", {
      id: prefix + id, type: "radio", name: `${prefix}choice`, value: id, autocomplete: "off", checked: id === chosen,
      onchange: () => choose(id), onkeydown: i === all.length - 1 ? stopAtEnd : undefined,
    }),
    h("span", { class: "thumbnail", "aria-hidden": true }, thumbnail),
    h("span", { class: "background-name", dir: "auto" }, label)));
  return h("div", { class: "backgrounds", hidden: !isOffered(devices), connect: () => backgrounds.restoreOwn() },
    h("div", { role: "radiogroup", "aria-label": t("background") }, radios),
    mayHaveText && hint(t("backgroundMirrored")),
    ownImageButtons(prefix, controller),
    h("p", { id: `${prefix}problem`, class: "alert", role: "alert" }, problem && h("span", {
      key: problem, connect: (text) => text.parentElement.scrollIntoView({ block: "nearest" }),
    }, t(problem, LIMITS))));
}

/**
 * @param {string} prefix
 * @param {Controller} controller
 */
function ownImageButtons(prefix, controller) {
  const { own } = backgrounds.state, [add, picker, note] = ["add", "file", "note"].map((name) => prefix + name);
  /** @param {{target: HTMLInputElement}} event */
  async function onchange({ target }) {
    const file = target.files?.[0];
    target.value = ""; // or else the same file could not be picked again
    const accepted = file && await backgrounds.addOwn(file);
    if (accepted) setFilter(controller, true);
  }
  return [
    box("own-image",
      // With this list, iOS converts a HEIC photo to JPEG.
      h("input", { id: picker, type: "file", accept: "image/jpeg,image/png,image/webp", hidden: true, onchange }),
      h("button", {
        id: add, type: "button", "aria-describedby": note, onclick: () => document.getElementById(picker)?.click(),
      }, t(own ? "replaceImage" : "addImage")),
      own && h("button", {
        id: `${prefix}remove`, type: "button", class: "icon", "aria-label": t("removeImage"), title: t("removeImage"),
        "data-focus-fallback": add, onclick: () => backgrounds.removeOwn(),
      }, icon("trash"))),
    hint(t("imageStaysHere"), { id: note }),
  ];
}

/**
 * The chooser behind a summary that names the choice, so that the Join button stays near on a phone.
 * @param {Devices} devices
 * @param {Controller} controller
 */
export function lobbyBackgrounds(devices, controller) {
  const chosen = chosenOf(devices), name = options().find(({ id }) => id === chosen)?.label;
  return h("details", { id: "backgrounds", hidden: !isOffered(devices) },
    h("summary", { id: "backgrounds-open" }, name ? t("backgroundIs", { name }) : t("background")),
    backgroundChooser("with-background-", devices, controller));
}
