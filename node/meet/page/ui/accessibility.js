// @ts-check
// The accessibility statement, which the operator completes.
import { language, t } from "../../../web/page/i18n.js";
import { h } from "../../../web/page/ui/elements.js";
import { box, heading } from "../../../web/page/ui/widgets.js";
import { ownStatement, statementOf } from "../state/accessibility.js";
import { screen, screenTitle, showScreen } from "./shell.js";

/** @import { AccessibilityStatement, Session } from "../client/api.js" */
/** @import { Child } from "../../../web/page/ui/elements.js" */

const OMBUDSMAN = "https://www.defenseurdesdroits.fr";

/** @type {(href: string, text: string) => Child} */
const paragraphLink = (href, text) => h("p", {}, h("a", { href }, text));

/** @type {(title: string, ...content: Child[]) => Child} */
const section = (title, ...content) => box("card stack", heading("h2", title), ...content);

/** @param {{session: Session}} context */
export function showAccessibility({ session }) {
  const own = ownStatement(session), title = t("statement");
  showScreen(() => screen({ id: "accessibility", title }, screenTitle(title),
    own ? paragraphLink(own, t("statementElsewhere")) : sections(statementOf(session))));
}

/** @param {AccessibilityStatement} statement */
function sections({ status, organisation, contact_url: contact, date, audit, barriers = [], plan_url: plan }) {
  const product = t("product");
  const day = date && new Date(date).toLocaleDateString(language, { dateStyle: "long", timeZone: "UTC" });
  return [
    section(t("statementStatus"),
      h("p", {}, organisation ? t("statementScopeOf", { product, organisation }) : t("statementScope", { product })),
      h("p", {}, h("strong", {}, t(`statement_${status}`, { product }))),
      (audit ?? t("statementNoAudit")).split("\n").filter((line) => line.trim()).map((line) => h("p", {}, line)),
      plan && paragraphLink(plan, t("statementPlan"))),
    (barriers.length > 0 || !audit) && section(t("statementBarriers"),
      h("ul", { class: "stack tight" },
        (barriers.length > 0 ? barriers : [t("statementBarriersUnknown")]).map((text) => h("li", {}, text)))),
    section(t("statementPreparation"),
      day && h("p", {}, t("statementDate", { date: day })),
      h("p", {}, t("statementTechnologies"))),
    section(t("statementContact"),
      h("p", {}, t(contact ? "statementReport" : "statementNoContact")),
      contact && paragraphLink(contact, contact.replace(/^(mailto|tel):/, ""))),
    section(t("statementRemedy"),
      h("p", {}, t("statementOmbudsman")),
      h("p", {}, h("a", { href: OMBUDSMAN, lang: "fr" }, "Défenseur des droits"))),
  ];
}
