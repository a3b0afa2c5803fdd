// @ts-check
// What every entry module does before it shows anything.
import { guardDrafts } from "./browser/keptdrafts.js";
import { userLanguage } from "./browser/language.js";
import { watchPresence } from "./browser/presence.js";
import { download } from "./catalogue.js";
import { use } from "./i18n.js";
import { guardClicks } from "./ui/clickguard.js";
import { keepLongPastes } from "./ui/longpaste.js";
import { dismissPopovers } from "./ui/popovers.js";

/** Loads the texts, without which no view can be drawn, and installs the guards of the whole page. */
export async function startPage() {
  const language = userLanguage();
  use(language, await download(language));
  document.documentElement.lang = language;
  guardClicks();
  guardDrafts();
  watchPresence();
  keepLongPastes();
  dismissPopovers();
}
