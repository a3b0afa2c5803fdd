// @ts-check
// The organisation's name, logo, colour, backgrounds and links.
import { catalogue, t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { backgrounds } from "../../../web/page/ui/extension.js";
import { icon } from "../../../web/page/ui/widgets.js";
import { ownStatement, statementOf } from "../state/accessibility.js";
import { ACCESSIBILITY, HOME } from "../state/context.js";

/** @import { Brand, Session } from "../client/api.js" */

/**
 * Applies what no view draws: the product's name in the texts, the accent colours, the backgrounds and the tab's icon.
 * @param {Brand} brand
 */
export function applyBrand({ name, logo: image, light = "", dark = "", backgrounds: images = [] }) {
  backgrounds.offer(images);
  if (name) Object.assign(catalogue, { product: name });
  document.documentElement.style.setProperty("--brand-light", light);
  document.documentElement.style.setProperty("--brand-dark", dark);
  if (!image) return;
  const favicon = document.querySelector("link[rel=icon]");
  favicon?.removeAttribute("type");
  favicon?.setAttribute("href", image);
}

/** @param {Brand} brand */
export const logo = ({ logo: image }) =>
  h("a", { href: HOME, class: "logo", "aria-label": `${t("product")} – ${t("home")}` },
    image ? h("img", { src: image, alt: "" }) : icon("knot"), t("product"));

/**
 * A new tab keeps a guest's place in the waiting room. The RGAA prescribes the French wording of the last link.
 * @param {Session} session
 */
export const brandLinks = (session) => [
  (session.brand?.links ?? []).filter(([kind]) => kind !== "accessibility")
    .map(([kind, href]) => h("a", { href, target: "_blank" }, t(`link_${kind}`))),
  h("a", { id: "accessibility-status", href: ownStatement(session) ?? ACCESSIBILITY, target: "_blank" },
    t(`accessibility_${statementOf(session).status}`)),
];
