// @ts-check
// The illustrated guide. `make picture` takes its screenshots.
import { catalogue, language, t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { box, heading } from "../../../web/page/ui/widgets.js";
import { screen, screenTitle, showScreen } from "./shell.js";

/** Each has a screenshot, and texts whose keys start with "guide_" and its name. */
const CHAPTERS = ["join", "call", "invite", "host", "groups", "vote", "files"];

export function showGuide() {
  showScreen(() => screen({ id: "guide", title: t("guide") }, screenTitle(t("guide")), CHAPTERS.map(chapter)));
}

/** @param {string} name */
function chapter(name) {
  const steps = Object.entries(catalogue).filter(([key]) => key.replace(/\d+$/, "") === `guide_${name}_`);
  const src = `/m/assets/guide/${name}-${language}.webp`;
  return box("card stack", heading("h2", t(`guide_${name}`)), box("columns",
    h("ul", { class: "stack tight" }, steps.map(([, text]) => step(text))),
    h("img", { src, alt: t(`guide_${name}_alt`), width: 1100, height: 740 })));
}

/** @param {string} text in which a {key} stands for that label of the page, up to the label's own placeholder */
const step = (text) => h("li", {}, text.split(/[{}]/).map((part, i) =>
  (i % 2 ? h("strong", {}, t(part).replace(/\s*:\s*$/, "")) : part)));
