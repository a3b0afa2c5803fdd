// @ts-check
// Identifies the browser, for the differences that no feature test reveals.

/**
 * @typedef {object} Platform
 * @property {number} chromium its major version, or 0; Edge and Opera report it too
 * @property {number} firefox its major version, or 0; also 0 on iOS, where it uses WebKit
 * @property {boolean} webkit Safari, or any browser on iOS
 * @property {number} safari its major version, or 0
 * @property {boolean} ios
 * @property {boolean} apple its shortcuts use the Command key
 * @property {boolean} mobile
 */

/**
 * @param {{userAgent?: string, maxTouchPoints?: number}} [navigator]
 * @returns {Platform}
 */
export function identify({ userAgent = "", maxTouchPoints = 0 } = {}) {
  const mac = userAgent.includes("Macintosh");
  const ios = /iPhone|iPad/.test(userAgent) || (mac && maxTouchPoints > 1); // an iPad claims to be a Mac
  const webkit = ios || (userAgent.includes("AppleWebKit") && !userAgent.includes("Chrome/"));
  return {
    chromium: Number(userAgent.match(/Chrome\/(\d+)/)?.[1] ?? 0),
    firefox: Number(userAgent.match(/Firefox\/(\d+)/)?.[1] ?? 0),
    webkit, safari: webkit ? Number(userAgent.match(/Version\/(\d+)/)?.[1] ?? 0) : 0,
    ios, apple: mac || ios, mobile: ios || userAgent.includes("Android"),
  };
}

export const platform = identify(globalThis.navigator);

/** Reports whether the tab is in the background. */
export const isHidden = () => Boolean(globalThis.document?.hidden);
