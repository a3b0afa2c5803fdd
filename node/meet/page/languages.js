// @ts-check
// The choice of the page's language.
import { LANGUAGES } from "../../web/page/catalogue.js";
import { language, t } from "../../web/page/i18n.js";
import { capital, memory } from "../../web/page/names.js";
import { box, button, openDialog } from "./widgets.js";

/** @param {string} tag */
const ownName = (tag) => capital(new Intl.DisplayNames(tag, { type: "language" }).of(tag) ?? tag);

function chooseLanguage() {
  const choices = LANGUAGES.map((lang) => Object.assign(button(ownName(lang), {}, () => {
    memory.set("language", lang);
    location.reload();
  }), { lang, autofocus: lang === language, ariaCurrent: String(lang === language) }));
  const dialog = openDialog(t("language"), box("stack tight", ...choices),
    box("row end", button(t("cancel"), { className: "plain" }, () => dialog.close())));
}

export const languageButton = () => button(ownName(language), {
  id: "language", className: "plain", icon: "globe",
  ariaLabel: t("actionOn", { action: t("language"), name: ownName(language) }),
}, chooseLanguage);
