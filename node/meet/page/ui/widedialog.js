// @ts-check
// A dialog that takes most of the window. Its title and its footer stay in view while the rest scrolls.
import { t } from "../../../web/page/i18n.js";
import { openDialog } from "../../../web/page/ui/dialogs.js";
import { h } from "../../../web/page/ui/elements.js";
import { box, iconButton } from "../../../web/page/ui/widgets.js";

/** @import { Child } from "../../../web/page/ui/elements.js" */

/** In px. If the content needs less, the dialog scrolls instead. */
const SMALLEST_TEXT = 14;
/** As a share of the window's shorter side, so that a few names do not become a poster. */
const LARGEST_TEXT = 0.05;

/**
 * @param {string} title
 * @param {string} id
 * @param {(dialog: import("../../../web/page/ui/dialogs.js").Dialog) => {body: Child, footer?: Child}} view
 * @param {"" | "hall"} [look] one for a hall fills the window; see fitText
 */
export const openWideDialog = (title, id, view, look = "") => openDialog(title, (dialog) => {
  const { body, footer } = view(dialog);
  return [
    iconButton("close", t("close"), { id: `${id}-close`, onclick: dialog.close }),
    // The tabindex lets a keyboard scroll it if it has no controls.
    h("div", { class: "content stack", tabindex: 0, role: "group", "aria-label": title }, body),
    footer && box("footer", footer),
  ];
}, { id, class: ["sheet wide activity", look], "data-focus-fallback": `${id}-close` });

/**
 * Gives a child of the dialog's body the largest font size with which the body does not scroll, and keeps it so. CSS
 * cannot, because it depends on how the names wrap. Use it as the element's prop "connect".
 * @param {HTMLElement} element
 * @param {AbortSignal} signal
 */
export function fitText(element, signal) {
  const body = /** @type {HTMLElement} */ (element.parentElement);
  function fit() {
    let fitting = SMALLEST_TEXT, tooLarge = Math.ceil(Math.min(innerWidth, innerHeight) * LARGEST_TEXT);
    while (tooLarge - fitting > 1) {
      const size = Math.floor((fitting + tooLarge) / 2);
      element.style.setProperty("--fitted", `${size}px`);
      if (body.scrollHeight > body.clientHeight || body.scrollWidth > body.clientWidth) tooLarge = size;
      else fitting = size;
    }
    element.style.setProperty("--fitted", `${fitting}px`);
  }
  // A change of size inside the observer's own callback is reported as an error.
  const observer = new ResizeObserver(() => requestAnimationFrame(fit));
  for (const observed of [body, ...body.children]) observer.observe(observed);
  signal.addEventListener("abort", () => observer.disconnect());
  fit();
}
