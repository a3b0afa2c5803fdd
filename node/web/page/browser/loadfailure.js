// @ts-check
// Says that the page has failed to load. It needs no style sheet and no texts, because they may be what is missing.
import { userLanguage } from "./language.js";

/** @type {Record<string, [message: string, button: string]>} */
export const TEXTS = {
  en: ["The page could not be loaded. Check your connection, and try again.", "Try again"],
  fr: ["La page n’a pas pu être chargée. Vérifiez votre connexion, puis réessayez.", "Réessayer"],
  de: ["Die Seite konnte nicht geladen werden. Prüfen Sie Ihre Verbindung, und versuchen Sie es erneut.",
    "Erneut versuchen"],
  nl: ["De pagina kon niet worden geladen. Controleer uw verbinding en probeer het opnieuw.", "Opnieuw proberen"],
};
const ID = "load-failure";

export function showLoadFailure() {
  if (document.readyState === "loading") {
    document.addEventListener("readystatechange", showLoadFailure, { once: true });
    return;
  }
  hideLoadFailure();
  const lang = userLanguage();
  const [message, label] = TEXTS[lang];
  const button = Object.assign(document.createElement("button"), { type: "button", textContent: label });
  button.onclick = () => location.reload();
  const alert = Object.assign(document.createElement("p"), { id: ID, className: "alert", lang });
  alert.setAttribute("role", "alert");
  alert.append(message, " ", button);
  document.body.prepend(alert);
}

export function hideLoadFailure() {
  document.getElementById(ID)?.remove();
}
