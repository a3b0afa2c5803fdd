// @ts-check
// Loads the bundles that a page needs besides its own script and style sheet. deploy/bundler/build.go names them.
import { retry } from "./retry.js";

/**
 * @param {string} name
 * @returns {string | undefined}
 */
export function assetURL(name) {
  const paths = JSON.parse(document.querySelector("meta[name=assets]")?.getAttribute("content") ?? "{}");
  return paths[name] && location.origin + paths[name];
}

/**
 * Calls attempt with the URL of a bundle until it succeeds, or the retries run out.
 * @template T
 * @param {string} name such as "floating.css"
 * @param {(url: string) => Promise<T>} attempt
 */
export function loadAsset(name, attempt) {
  const url = assetURL(name);
  return url ? retry(url, attempt) : Promise.reject(new Error(`the page has no bundle named ${name}`));
}

/**
 * Adds a script or a link to a document, and removes it again if it fails to load.
 * @param {Document} page
 * @param {"script" | "link"} tag
 * @param {object} properties
 * @returns {Promise<unknown>}
 */
export function appendResource(page, tag, properties) {
  const element = Object.assign(page.createElement(tag), properties);
  return new Promise((resolve, reject) => {
    element.onload = resolve;
    element.onerror = () => {
      element.remove();
      reject(new Error(`failed to load ${element.outerHTML}`));
    };
    page.head.append(element);
  });
}

/**
 * @param {Document} page such as that of a picture-in-picture window
 * @param {string} name
 */
export const addStyleSheet = (page, name) =>
  loadAsset(name, (href) => appendResource(page, "link", { rel: "stylesheet", href }));
