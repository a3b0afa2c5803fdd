// @ts-check
// Retries the page's script and style sheet, and reports a page that stays blank. It is inlined before them in the
// HTML, so it needs no request of its own. If a proxy's Content-Security-Policy blocks it, the page loads without it.
import { appendResource, assetURL } from "./assets.js";
import { userLanguage } from "./language.js";
import { hideLoadFailure, showLoadFailure } from "./loadfailure.js";
import { retry } from "./retry.js";

/** In ms. The page loads within this time at 130 kbit/s. The message disappears if it loads later. */
const LOAD_TIMEOUT = 20_000;

/** @type {Set<Element>} those of the page's script and style sheet that have loaded */
const loaded = new Set();
/** @type {Element[]} those that had not at LOAD_TIMEOUT */
let overdue = [];
/** @type {Set<Element>} those that have been retried */
const retried = new Set();

/**
 * @param {unknown} target
 * @returns {target is HTMLScriptElement | HTMLLinkElement}
 */
const isEssential = (target) => target instanceof Element && target.hasAttribute("data-essential");

/** @param {Element} element */
function markLoaded(element) {
  loaded.add(element);
  if (overdue.includes(element) && overdue.every((other) => loaded.has(other))) hideLoadFailure();
}

/** @param {HTMLScriptElement | HTMLLinkElement} element which has failed */
async function replace(element) {
  if (retried.has(element)) return;
  retried.add(element);
  const original = element instanceof HTMLScriptElement ? element.src : element.href;
  try {
    await retry(original, async (url) => {
      if (url === original) throw new Error("the element has made the first attempt");
      if (element instanceof HTMLScriptElement) await appendResource(document, "script", { type: "module", src: url });
      else await appendResource(document, "link", { rel: "stylesheet", href: url });
    });
    markLoaded(element);
  } catch (err) {
    console.error(err);
    showLoadFailure();
  }
}

// This saves a round trip. If it fails, catalogue.js retries. The console has no texts.
const texts = assetURL(`texts-${userLanguage()}.json`);
if (texts) {
  const preload = { rel: "preload", as: "fetch", crossOrigin: "anonymous", href: texts };
  appendResource(document, "link", preload).catch(console.warn);
}

// The events of a resource do not bubble.
document.addEventListener("load", ({ target }) => {
  if (isEssential(target)) markLoaded(target);
}, true);
document.addEventListener("error", ({ target }) => {
  if (isEssential(target)) replace(target);
}, true);

// An exception while the script starts.
addEventListener("error", ({ filename }) => {
  if (filename?.includes("/bundles/") && !document.body.innerText.trim()) showLoadFailure();
});

// A request that hangs.
setTimeout(() => {
  overdue = [...document.querySelectorAll("[data-essential]")].filter((element) => !loaded.has(element));
  if (overdue.length === 0) return;
  showLoadFailure();
  for (const element of overdue.filter((other) => other instanceof HTMLLinkElement)) {
    // A pending style sheet blocks rendering, and would hide the message.
    element.remove();
    replace(element);
  }
}, LOAD_TIMEOUT);
