// The meeting service on the emulated network, and what acts do on its meeting page.
import { until } from "./check.mjs";
import { Deployment } from "./deployment.mjs";

export const PATH = { rtt: 40 };

/**
 * Starts the nodes, and creates a meeting.
 * @param {object} ctx the act's context
 * @param {{access?: "link" | "waiting_room", room?: object}} [options] and those of Deployment.start
 */
export async function openOffice(ctx, { access, room = {}, ...options } = {}) {
  const settings = () => ({ meetings: { enabled: true }, room });
  const deployment = await Deployment.start(ctx, { regions: ["paris"], clientSites: ["chromium", "home"], pathOf: () => PATH, settings, ...options });
  const meeting = await deployment.createMeeting(access);
  return {
    deployment, meeting,
    guestURL: deployment.nodes.paris.page + meeting.guest,
    enter: (name, more) => deployment.enter({ name, browser: "chromium", client: "page", region: "paris", link: meeting.guest, ...more }),
    async setOffline(site, offline) {
      for (const region of deployment.regions) for (const way of [[site, region], [region, site]]) await deployment.network.cut(...way, offline);
    },
  };
}

/**
 * Waits until a visible element contains a text.
 * @param {import("playwright-core").Page | import("puppeteer-core").Page} page
 * @param {string} selector
 * @param {string} [text]
 * @returns {Promise<void>}
 */
export const shows = (page, selector, text = "") => until(`${selector} shows "${text}"`, 10, () => page.evaluate(([selector, text]) =>
  [...document.querySelectorAll(selector)].some((e) => e.checkVisibility() && e.textContent.includes(text)) || document.body.innerText, [selector, text]));

/**
 * Sends a chat message, whether or not the panel is open.
 * @param {import("playwright-core").Page | import("puppeteer-core").Page} page
 * @param {string} text
 * @returns {Promise<void>}
 */
export const say = (page, text) => page.evaluate((text) => {
  Object.assign(document.getElementById("text"), { value: text }).dispatchEvent(new Event("input"));
  document.getElementById("say").requestSubmit();
}, text);
