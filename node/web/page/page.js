// @ts-check
// What every entry module does before it shows anything.
import { memory } from "./browser/storage.js";
import { download } from "./catalogue.js";
import { choose, use } from "./i18n.js";
import { guardClicks } from "./ui/clickguard.js";
import { keepLongPastes } from "./ui/longpaste.js";
import { dismissPopovers } from "./ui/popovers.js";

/** Loads the texts, without which no view can be drawn, and installs the guards of the whole page. */
export async function startPage() {
  const language = choose([memory.get("language") ?? "", ...navigator.languages]);
  use(language, await download(language));
  document.documentElement.lang = language;
  guardClicks();
  keepLongPastes();
  dismissPopovers();
}
