// @ts-check
// The organisation's name, logo, colour and links.
import { element, icon } from "../../web/page/dom.js";
import { catalogue, t } from "../../web/page/i18n.js";

/** @typedef {{name?: string, logo?: string, light?: string, dark?: string, links?: [string, string][]}} Brand */

/**
 * @param {Brand} brand
 * @param {HTMLElement} home the link in the header
 * @param {HTMLElement} footer
 */
export function applyBrand({ name, logo, light = "", dark = "", links = [] }, home, footer) {
  if (name) Object.assign(catalogue, { product: name });
  document.documentElement.style.setProperty("--brand-light", light);
  document.documentElement.style.setProperty("--brand-dark", dark);
  if (logo) document.querySelector("link[rel=icon]")?.replaceWith(element("link", { rel: "icon", href: logo }));
  home.replaceChildren(logo ? element("img", { src: logo, alt: "" }) : icon("knot"), t("product"));
  home.ariaLabel = `${t("product")} – ${t("home")}`;
  // A new tab keeps a guest's place in the waiting room.
  footer.replaceChildren(...links.map(([kind, href]) => element("a", { href, target: "_blank" }, t(`link_${kind}`))));
}
