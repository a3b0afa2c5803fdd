// @ts-check
// The built-in backgrounds. They are drawn, so they need no download and no licence. Smooth shapes cost the video
// encoder few bits, and the centre stays plain, because the user sits there.
import { newCanvas } from "./canvas.js";

/** @typedef {CanvasRenderingContext2D} Pen */

/** The units in which a scene is drawn. */
const WIDTH = 160, HEIGHT = 90;

/**
 * @param {Pen} pen
 * @param {number} top
 * @param {number} bottom
 * @param {string[]} colours
 */
function gradient(pen, top, bottom, ...colours) {
  const fill = pen.createLinearGradient(0, top, 0, bottom);
  colours.forEach((colour, i) => fill.addColorStop(i / (colours.length - 1), colour));
  return fill;
}

/**
 * @param {Pen} pen
 * @param {string | CanvasGradient} fill
 * @param {string} [outline] SVG path data; the default is the whole scene
 */
function shape(pen, fill, outline = `M0 0H${WIDTH}V${HEIGHT}H0Z`) {
  pen.fillStyle = fill;
  pen.fill(new Path2D(outline));
}

/**
 * @param {Pen} pen
 * @param {[x: number, y: number, radius: number]} circle
 * @param {string} colour as #rrggbbaa
 */
function glow(pen, [x, y, radius], colour) {
  const fill = pen.createRadialGradient(x, y, 0, x, y, radius);
  fill.addColorStop(0, colour);
  fill.addColorStop(1, `${colour.slice(0, 7)}00`);
  shape(pen, fill);
}

/** @param {Pen} pen */
function hills(pen) {
  shape(pen, gradient(pen, 0, 55, "#b4d0e4", "#dde9ea", "#f7efdd"));
  glow(pen, [128, 30, 45], "#fffaf0c0");
  for (const [top, near, far, ridge] of /** @type {const} */ ([
    [34, "#b3c8cf", "#dbe5df", "M0 44C14 36 24 33 38 39S62 50 84 46 118 36 134 40 152 44 160 42"],
    [46, "#8fb2b0", "#c3d6c9", "M0 52C18 56 30 47 48 51S84 62 108 55 144 46 160 51"],
    [58, "#669688", "#9dbfa6", "M0 60C20 55 36 64 60 68S104 68 124 63 150 62 160 65"],
    [70, "#41756a", "#5c8f78", "M0 76C24 69 44 76 72 80S132 78 160 71"],
  ])) shape(pen, gradient(pen, top, top + 26, near, far), `${ridge}V90H0Z`);
}

/** @param {Pen} pen */
function dunes(pen) {
  shape(pen, gradient(pen, 0, 58, "#c9c3dc", "#f0d3c6", "#fbe6c8"));
  glow(pen, [30, 38, 40], "#fff3dcd0");
  shape(pen, "#fff6e4", "M24 38a6 6 0 1 0 12 0 6 6 0 1 0-12 0");
  for (const [top, lit, shaded, ridge] of /** @type {const} */ ([
    [44, "#ecc4a2", "#e3b08f", "M0 56C30 58 52 50 78 52S116 42 134 45 152 51 160 52"],
    [55, "#e5ad82", "#d0916f", "M0 60C14 54 26 54 42 60S96 72 122 64 150 58 160 59"],
    [68, "#cc8a65", "#ac6c57", "M0 80C30 80 50 70 76 72S130 86 160 74"],
  ])) shape(pen, gradient(pen, top, top + 24, lit, shaded), `${ridge}V90H0Z`);
}

/** @param {Pen} pen */
function office(pen) {
  shape(pen, gradient(pen, 0, HEIGHT, "#e9e4da", "#d9d2c5"));
  glow(pen, [20, 26, 95], "#fffdf5b0");
  shape(pen, gradient(pen, 72, HEIGHT, "#a3b1a4", "#93a396"), "M0 72H160V90H0Z");
  shape(pen, "#f5f2ea", "M0 71H160v1.4H0Z");
  // A window.
  shape(pen, "#00000012", "M6 61h33v1.6H6Z");
  shape(pen, "#fbfaf6", "M7 8h30v52H7ZM5 59h34v2H5Z");
  shape(pen, gradient(pen, 10, 58, "#b9d6ea", "#eef4ee"), "M9 10h26v48H9Z");
  shape(pen, "#bdd3bf", "M9 47c8-5 16 2 26-2v13H9Z");
  shape(pen, "#9dbda4", "M9 54c9 1 16-6 26-3v7H9Z");
  shape(pen, "#fbfaf6", "M21.4 10h1.2v48h-1.2ZM9 27h26v1.2H9Z");
  // A print, above a shelf with books and a plant.
  shape(pen, "#b08d67", "M127 10h18v21h-18Z");
  shape(pen, "#faf6ec", "M128 11h16v19h-16Z");
  shape(pen, "#dba883", "M134 18a3.5 3.5 0 1 0 7 0 3.5 3.5 0 1 0-7 0");
  shape(pen, "#7f9c9a", "M130 28a6 6 0 0 1 12 0Z");
  shape(pen, gradient(pen, 57, 61, "#00000020", "#00000000"), "M119 57h34v4h-34Z");
  shape(pen, "#b08d67", "M118 56h36v1.6h-36Z");
  shape(pen, "#5f7f8f", "M121 44h2.6v12H121Z");
  shape(pen, "#c98f6f", "M123.9 45.5h2.2V56h-2.2Z");
  shape(pen, "#f3ecdc", "M126.4 43.5h3V56h-3Z");
  shape(pen, "#8aa08a", "M129.6 46l2-.6 3 10-2 .6Z");
  shape(pen, "#5d8a6c", "M145 50c-3-4-3-10 0-14 3 4 3 10 0 14");
  shape(pen, "#79a382", "M145 50c-4-1-7-5-7-10 4 1 7 5 7 10M145 50c4-1 7-4 7-9-4 1-7 4-7 9");
  shape(pen, "#c4805f", "M141.2 49.5h7.6l-1 6.5h-5.6Z");
}

/** @param {Pen} pen */
function night(pen) {
  shape(pen, gradient(pen, 0, HEIGHT, "#16233f", "#24406a"));
  glow(pen, [150, 8, 85], "#6a62ad80");
  glow(pen, [8, 84, 90], "#2f93a070");
  for (const wave of ["M0 50C40 30 70 78 160 38", "M0 66C50 44 90 90 160 54", "M0 82C56 60 104 98 160 70"]) {
    shape(pen, "#cfe6ff0e", `${wave}V90H0Z`);
  }
}

/** By ID, which browsers remember. The text background_ID names each. */
export const SCENES = new Map(Object.entries({ office, hills, dunes, night }));

/**
 * @param {Pen} target has an aspect ratio of 16:9
 * @param {string} id
 */
export function drawScene(target, id) {
  target.setTransform(target.canvas.width / WIDTH, 0, 0, target.canvas.height / HEIGHT, 0, 0);
  SCENES.get(id)?.(target);
  return target.canvas;
}

/** @param {string} id */
export const sceneImage = (id) => drawScene(newCanvas({ width: 1920, height: 1080 }), id);

/** Stands for an image that is loading. */
export function plainImage() {
  const target = newCanvas({ width: 16, height: 9 });
  shape(target, "#55657a");
  return target.canvas;
}
