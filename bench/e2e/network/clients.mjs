// Browsers and participants in the client sites of the emulated network. Acts call these through their Deployment.
import path from "node:path";
import { launch, launchFirefox, launchWithTabs, open } from "../lib/browser.mjs";
import { BuiltInPage } from "../lib/builtin.mjs";
import { assert } from "../lib/check.mjs";
import { Person } from "../lib/people.mjs";
import { token } from "../lib/token.mjs";

/** @typedef {import("../lib/deployment.mjs").Deployment} Deployment */

/**
 * @typedef {object} Participant
 * @property {string} name
 * @property {"chromium" | "firefox"} browser
 * @property {"1pc" | "2pc" | "page"} client livekit-client with one or two peer connections, or the built-in page
 * @property {string} region of the node that is to serve its media
 * @property {string} [link] path of a meeting link, by which the page enters
 * @property {string} [origin] that serves the page, if not the node
 * @property {object} [context] options of its Playwright browser context
 * @property {object} [instance] a browser from launch, instead of the usual one
 * @property {string} [entry] region of the node that it connects to, if that is another
 * @property {string} [signalling] URL of a load balancer, to which livekit-client connects without naming a region
 * @property {boolean} [fallsBack] another region may serve its media
 * @property {object} [connect] options of livekit-client's Room.connect
 * @property {object} [room] options of livekit-client's Room
 * @property {object} [claims] further claims of its token
 * @property {() => void} [prepare] runs in the page before it joins
 * @property {() => Promise<void>} [beforeJoin] is awaited between loading the page and joining
 */

/**
 * Implements Deployment.enter.
 * @param {Deployment} deployment
 * @param {Participant} participant
 * @returns {Promise<Person>}
 */
export async function enter(deployment, {
  name, browser, client, region, entry = region, signalling, fallsBack, connect, room, claims, prepare, beforeJoin,
  link, context, instance, origin,
}) {
  const node = deployment.nodes[entry];
  const credential = token(deployment.ctx.room, name, claims, deployment.key);
  const pagePath = link ?? `/#${new URLSearchParams({ room: deployment.ctx.room, name, region })}`;
  const url = client === "page" ? (origin ?? node.page) + pagePath : deployment.testPage;
  // Firefox renders only its foreground tab, so each of its participants gets a process.
  instance ??= await (browser === "firefox" ? deployment.launch(browser, name) : deployment.chromium());
  const view = await open(instance, name, url, deployment.out, context);
  const person = new (client === "page" ? BuiltInPage : Person)(view, { name, region, url: signalling ?? `${node.ws}?region=${region}`, v0: client !== "1pc" });
  deployment.ctx.people[name] = person;
  if (prepare) await person.do(5, prepare);
  await beforeJoin?.();
  const { server, peers } = await person.join(credential, { publish: false, connect, room });
  assert(fallsBack || server.region === region, `${name} was placed in ${server.region}, not in ${region}`);
  assert(peers === (person.v0 ? 2 : 1), `${name} has ${peers} peer connections`);
  return person;
}

/**
 * Implements Deployment.launch.
 * @param {Deployment} deployment
 * @param {"chromium" | "firefox"} name
 * @param {string} participant
 * @param {string} siteName
 * @param {object} options
 * @returns {ReturnType<Deployment["launch"]>}
 */
export async function launchInSite(deployment, name, participant, siteName, options) {
  const script = path.join(deployment.out, `${participant}.sh`);
  const site = deployment.network.sites[siteName];
  // Browsers only give cameras to secure origins.
  const origins = [deployment.testPage, ...deployment.regions.map((region) => deployment.nodes[region].page)];
  const browser = name === "firefox"
    ? await launchFirefox({
      ...options,
      executable: await site.launcher(script, process.env.FIREFOX || "/usr/bin/firefox-esr"),
      debuggingPort: await deployment.network.reach(siteName),
      env: { ...process.env, ...deployment.firefoxEnv },
      prefs: { "dom.securecontext.allowlist": origins.map((origin) => new URL(origin).hostname).join(), "media.peerconnection.ice.loopback": false, ...deployment.firefoxPrefs },
    })
    : await (options.tabs ? launchWithTabs : launch)({
      ...options,
      executable: await site.launcher(script, process.env.CHROMIUM || "/usr/bin/chromium"),
      more: [`--unsafely-treat-insecure-origin-as-secure=${origins}`, ...deployment.chromiumFlags],
    });
  deployment.ctx.undo.push(() => browser.close());
  return browser;
}
