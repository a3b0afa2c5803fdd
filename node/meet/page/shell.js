// @ts-check
// The frame around the screens: the header with the account, and the place of the current screen.
import { element } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { request } from "./api.js";
import { applyBrand } from "./brand.js";
import { languageButton } from "./languages.js";
import { Feedback, box, link } from "./widgets.js";

export const HOME = "/m/", GUIDE = "/m/guide";

/**
 * Returns a link that signs in and returns to the current page.
 * @param {string} label
 * @param {import("./widgets.js").Appearance} appearance
 */
export const signInLink = (label, appearance) =>
  link(label, appearance, `/auth/signin?${new URLSearchParams({ next: location.pathname, host: location.host })}`);

/** @param {{name: string}} provider */
export function providerLink({ name }) {
  return signInLink(name ? t("signInWith", { name }) : t("signIn"), { id: "sign-in-provider", className: "primary large" });
}

export class Shell {
  feedback = new Feedback();
  #account = box("row end");
  #logo = element("a", { href: HOME, className: "logo" });
  #footer = element("footer", { id: "site-links", className: "row" });
  /** @type {HTMLElement | undefined} */
  #screen;

  constructor() {
    this.feedback.root.id = "error";
    document.body.prepend(element("header", { id: "site" }, box("masthead", this.#logo, this.#account), this.feedback.root));
    document.body.append(this.#footer);
    applyBrand({}, this.#logo, this.#footer);
  }

  /** @param {import("./api.js").Session} session */
  drawFrame({ provider, user, brand = {} }) {
    applyBrand(brand, this.#logo, this.#footer);
    this.#footer.prepend(element("a", { href: GUIDE, target: "_blank" }, t("guide")));
    this.#footer.append(element("p", { className: "hint translation" }, t("translationNote")));
    this.#account.replaceChildren(languageButton());
    if (user) {
      const signOut = async () => location.assign((await request("POST", "/auth/signout")).redirect);
      this.#account.prepend(element("span", { id: "account", title: user.email }, user.name));
      this.#account.append(this.feedback.button(t("signOut"), { id: "sign-out" }, signOut));
    } else if (provider) {
      this.#account.append(signInLink(t("signIn"), { id: "sign-in" }));
    }
  }

  /**
   * Replaces the screen, and focuses its heading so that screen readers announce it.
   * @param {string} id
   * @param {string} title of the document
   * @param {Node[]} content
   */
  show(id, title, ...content) {
    this.clear();
    this.#screen = element("main", { id, className: "page" }, ...content);
    this.#footer.before(this.#screen);
    document.title = `${title} – ${t("product")}`;
    this.#screen.querySelector("h1")?.focus({ preventScroll: true });
    return this.#screen;
  }

  clear() {
    for (const dialog of document.querySelectorAll("dialog")) dialog.close();
    this.#screen?.remove();
    this.feedback.error("");
    this.feedback.confirm("");
    scrollTo(0, 0);
  }
}
