// @ts-check
// The illustrated guide. `make picture` takes its screenshots.
import { element } from "../../../web/page/dom.js";
import { catalogue, language, t } from "../../../web/page/i18n.js";
import { box, heading } from "../widgets.js";

/** Each has a screenshot, and texts whose keys start with "guide_" and its name. */
const CHAPTERS = ["join", "call", "invite", "host", "groups", "vote", "files"];

/** @param {import("../main.js").Context} context */
export function showGuide({ shell }) {
  const sections = CHAPTERS.map((name) => {
    const steps = Object.entries(catalogue).filter(([key]) => key.replace(/\d+$/, "") === `guide_${name}_`);
    const src = `/m/assets/guide/${name}-${language}.webp`;
    return box("card stack", heading("h2", t(`guide_${name}`)), box("columns",
      element("ul", { className: "stack tight" }, ...steps.map(([, text]) => step(text))),
      element("img", { src, alt: t(`guide_${name}_alt`), width: 1100, height: 740 })));
  });
  shell.show("guide", t("guide"), heading("h1", t("guide")), ...sections);
}

/** @param {string} text in which a {key} stands for that label of the page, up to the label's own placeholder */
const step = (text) => element("li", {}, ...text.split(/[{}]/).map((part, i) =>
  (i % 2 ? element("strong", {}, t(part).replace(/\s*:\s*$/, "")) : part)));
