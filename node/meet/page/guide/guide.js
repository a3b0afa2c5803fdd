// @ts-check
// The illustrated guide. `make picture` takes its screenshots.
import { element } from "/assets/dom.js";
import { language, t } from "/assets/i18n.js";
import { box, heading } from "../widgets.js";
import { chapters } from "./texts.js";

/** @param {import("../main.js").Context} context */
export function showGuide({ shell }) {
  const sections = Object.entries(chapters[language]).map(([name, { title, alt, steps }]) => box("card stack", heading("h2", title), box("columns",
    element("ul", { className: "stack tight" }, ...steps.map(step)),
    element("img", { src: `/m/assets/guide/${name}-${language}.webp`, alt, width: 1100, height: 740 }))));
  shell.show("guide", t("guide"), heading("h1", t("guide")), ...sections);
}

/** @param {string} text */
const step = (text) => element("li", {}, ...text.split(/[{}]/).map((part, i) => (i % 2 ? element("strong", {}, t(part)) : part)));
