// @ts-check
// The frame around the screens: the header with the account, the current screen, and the footer.
import { t } from "../../../web/page/i18n.js";
import { Feedback } from "../../../web/page/state/feedback.js";
import { Store } from "../../../web/page/state/store.js";
import { h } from "../../../web/page/ui/elements.js";
import { draw, mount } from "../../../web/page/ui/render.js";
import { box, feedbackArea, heading, hint } from "../../../web/page/ui/widgets.js";
import { GUIDE } from "../state/context.js";
import { account, accountMenu, lapseNotice } from "./account.js";
import { brandLinks, logo } from "./brand.js";
import { sprite } from "./icons.js";

/** @import { Child, Props, View } from "../../../web/page/ui/elements.js" */

const TITLE_ID = "screen-title";

/** The screens get it in their context. */
export const pageFeedback = new Feedback();

/** @type {Store<{view?: () => View, announcement?: string}>} the lobby and the call are not screens */
const current = new Store({});

export function mountShell() {
  mount(document.body, () => {
    const { session } = account.state, brand = session?.brand ?? {};
    return [
      // The lobby and the call stand between the header and the footer.
      h("header", { id: "site", connect: (header) => document.body.prepend(header) },
        box("masthead", logo(brand), accountMenu(pageFeedback)),
        lapseNotice(),
        feedbackArea(pageFeedback, { id: "error" })),
      current.state.view?.(),
      h("footer", { id: "site-links", class: "row" }, session && [
        h("a", { href: GUIDE, target: "_blank" }, t("guide")),
        brandLinks(session),
        hint(t("translationNote"), { class: "hint translation" }),
      ]),
      h("p", { class: "quiet", "aria-live": "assertive" }, current.state.announcement),
      sprite,
    ];
  });
}

/**
 * The root of a screen's view.
 * @param {Props & {id: string, title: string}} props the title is that of the document
 * @param {Child[]} content includes a screenTitle
 */
export const screen = ({ title, ...props }, ...content) => h("main", {
  class: "page", "data-focus-fallback": TITLE_ID, sync: () => setDocumentTitle(`${title} – ${t("product")}`), ...props,
}, content);

/** @param {string} title screen readers may repeat one that is set again */
function setDocumentTitle(title) {
  if (document.title !== title) document.title = title;
}

/**
 * The heading of a screen. It takes the focus when the screen appears, so that screen readers announce it.
 * @param {string} text
 * @param {Props} [props]
 */
export const screenTitle = (text, props) =>
  heading("h1", text, { id: TITLE_ID, connect: (title) => title.focus({ preventScroll: true }), ...props });

/**
 * @param {() => View} view returns a screen(), and is drawn until the next screen replaces it
 * @param {string} [announcement] interrupts a screen reader
 */
export function showScreen(view, announcement) {
  clearScreen();
  current.set({ view, announcement });
  draw();
}

/** Removes the screen, with its dialogs and messages. */
export function clearScreen() {
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
  current.set({ view: undefined, announcement: undefined });
  pageFeedback.error("");
  pageFeedback.confirm("");
  draw();
  scrollTo(0, 0);
}
