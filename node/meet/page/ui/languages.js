// @ts-check
// The choice of the page's language.
import { LANGUAGES } from "../../../web/page/browser/language.js";
import { memory } from "../../../web/page/browser/storage.js";
import { language, t } from "../../../web/page/i18n.js";
import { capital } from "../../../web/page/state/extension.js";
import { openDialog } from "../../../web/page/ui/dialogs.js";
import { memo } from "../../../web/page/ui/elements.js";
import { box, button } from "../../../web/page/ui/widgets.js";

/** @param {string} tag */
const ownName = (tag) => capital(new Intl.DisplayNames(tag, { type: "language" }).of(tag) ?? tag);

/** @param {string} lang */
function languageChoice(lang) {
  const current = lang === language;
  return button(ownName(lang), { lang, autofocus: current, "aria-current": current }, () => {
    memory.set("language", lang);
    location.reload();
  });
}

const chooseLanguage = () => openDialog(t("language"), ({ close }) => [
  box("stack tight", LANGUAGES.map(languageChoice)),
  box("row end", button(t("cancel"), { class: "plain" }, close)),
]);

/** The header is also drawn during a call, and Intl.DisplayNames is slow. */
export const languageButton = () => memo("language", [], () => button(ownName(language), {
  id: "language", class: "plain", icon: "globe",
  "aria-label": t("actionOn", { action: t("language"), name: ownName(language) }),
}, chooseLanguage));
