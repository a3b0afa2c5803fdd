// A meeting on three nodes whose participants carry markers, with or without end-to-end encryption.
import { startAudioServer } from "../../lib/audioserver.mjs";
import { assert, until } from "../../lib/check.mjs";
import { Deployment, all } from "../../lib/deployment.mjs";
import { start } from "../../lib/program.mjs";
import { eavesdrop, useMarkers, watchMarkers } from "./markers.mjs";

export const REGIONS = ["paris", "lyon", "brest"];
/** The origin of the page server, in the site of the Chromium participants. */
export const PAGE_SERVER = "http://localhost:7890";
/** In Hz. None is a harmonic of another. */
const TONES = [530, 870, 1230, 1490, 1910, 2290, 2810, 3170, 3370];

/** @typedef {import("../../lib/people.mjs").Person & {tone: number}} Person */

/**
 * Starts the nodes, 10 ms apart and 40 ms from the browsers.
 * @param {object} ctx the act's context
 * @param {object} [options] of Deployment.start
 * @returns {Promise<Deployment>}
 */
export const deploy = async (ctx, options) => Deployment.start(ctx, {
  regions: REGIONS, clientSites: ["chromium", "firefox", "home"],
  settings: () => ({ meetings: { enabled: true, chat_file_mb: 5 } }),
  pathOf: (_, to) => ({ rtt: REGIONS.includes(to) ? 10 : 40 }), firefoxEnv: await startAudioServer(ctx), ...options,
});

/**
 * @param {Deployment} deployment
 * @param {string[]} flags
 * @returns {Promise<void>}
 */
export function startPageServer({ ctx, network, nodes, regions }, ...flags) {
  const nodeFlags = regions.flatMap((region) => ["--node", nodes[region].page]);
  const command = [ctx.binary, "page-server", "--listen", new URL(PAGE_SERVER).host, ...nodeFlags, ...flags];
  const [program, ...args] = network.sites.chromium.command(...command);
  const server = start(ctx, "page-server", program, args);
  return until("the page server listens", 5, () => server.printed.includes("serving") || server.printed);
}

export class Rig {
  #entered = 0;

  /**
   * @param {Deployment} deployment
   * @param {boolean} encrypted
   * @returns {Promise<Rig>}
   */
  static async open(deployment, encrypted) {
    const meeting = await deployment.createMeeting("link", ...encrypted ? ["--encrypted"] : []);
    return Object.assign(new Rig(), { deployment, meeting, encrypted });
  }

  /**
   * Joins with the devices off.
   * @param {string} name
   * @param {object} [options] of Deployment.enter
   * @param {[Function, ...unknown[]][]} [options.patches] functions of markers.mjs, with their arguments
   * @param {() => Promise<void>} [options.ready] is awaited just before the click on Join
   * @returns {Promise<Person>}
   */
  async enter(name, { patches = [], ready, ...options } = {}) {
    const { deployment, meeting } = this, tone = TONES[this.#entered++ % TONES.length];
    async function beforeJoin() {
      const person = deployment.ctx.people[name];
      for (const patch of [[useMarkers, tone], [watchMarkers, TONES], ...patches]) await person.do(5, ...patch);
      await ready?.();
    }
    const participant = { name, browser: "chromium", client: "page", region: "paris", link: meeting.guest, beforeJoin };
    return Object.assign(await deployment.enter({ ...participant, ...options }), { tone });
  }

  /**
   * Joins with the camera and the microphone on.
   * @type {Rig["enter"]}
   */
  async speak(name, options) {
    const person = await this.enter(name, options);
    for (const input of ["microphone", "camera"]) await person.ask(5, input, true);
    return person;
  }

  /** @returns {Promise<Person>} */
  tap() { return this.enter("Tap", { patches: [[eavesdrop]] }); }

  /**
   * Acts as the host, through the first node.
   * @param {string} route
   * @param {object} body
   * @returns {Promise<void>}
   */
  async post(route, body) {
    const [, id, host] = this.meeting.host.match(/\/m\/([^/]+)\/.*#host=(.+)/);
    const send = (to, fields, headers) => fetch(`${this.deployment.nodes.paris.http}/m/api/meetings/${id}/${to}`,
      { method: "POST", body: JSON.stringify(fields), headers });
    this.pass ??= (await (await send("open", { host })).json()).pass;
    const response = await send(route, body, { Authorization: `Bearer ${this.pass}` });
    assert(response.ok, `${route}: ${await response.text()}`);
  }
}

/** @type {(person: Person) => Promise<string>} */
export const identityOf = (person) => person.do(5, ({ session }) => session.roster.self.identity);

/** @type {(person: Person) => Promise<import("../../../../node/web/page/client/encryption/status.js").Status>} */
export const keysOf = (person) => person.do(5, ({ session }) => session.report().keys);

/** @type {(person: Person) => Promise<Record<string, {first: number, last: number, gap: number}>>} */
export const perceivedBy = (person) => person.do(5, () => globalThis.perceived);

/**
 * Waits until a participant decodes these markers.
 * @param {Person} person
 * @param {(string | number)[]} markers keys of globalThis.perceived
 * @returns {Promise<void>}
 */
export function perceives(person, markers) {
  const since = Date.now();
  return until(`${person.name} decodes ${markers}`, 10, async () => {
    const perceived = await perceivedBy(person), missing = markers.filter((key) => !(perceived[key]?.last > since));
    return missing.length === 0 || { missing, keys: await keysOf(person) };
  });
}

/**
 * Lets a newcomer join, and measures the time from their click until they hear a tone.
 * @param {Rig} rig
 * @param {string} name
 * @param {number} tone
 * @param {() => Promise<void>} [ready] as for Rig.enter
 * @returns {Promise<{person: Person, ms: number}>}
 */
export async function timeToHear(rig, name, tone, ready) {
  const clock = () => addEventListener("submit", () => { globalThis.clickedAt = Date.now(); }, true);
  const person = await rig.enter(name, { region: "brest", patches: [[clock]], ready });
  await perceives(person, [tone]);
  return { person, ms: (await perceivedBy(person))[tone].first - await person.do(5, () => globalThis.clickedAt) };
}

/**
 * Returns the longest time in ms for which a participant has not decoded a marker, during an action and until they
 * decode it again.
 * @param {Person} person
 * @param {string | number} marker
 * @param {() => Promise<unknown>} action
 * @returns {Promise<number>}
 */
export async function longestSilence(person, marker, action) {
  await person.do(5, (_, key) => { globalThis.perceived[key].gap = 0; }, marker);
  await action();
  await perceives(person, [marker]);
  return (await perceivedBy(person))[marker].gap;
}

/** @type {(people: Person[]) => (string | number)[]} */
export const markersOf = (people) => people.flatMap(({ name, tone }) => [tone, `${name} camera`]);

/**
 * Waits until these participants hear and see each other.
 * @param {Person[]} people
 * @returns {Promise<unknown>}
 */
export const converse = (people) =>
  all(people.map((person) => perceives(person, markersOf(people.filter((other) => other !== person)))));

/**
 * Waits until the pages have one code, and each has exactly the others in its signed list.
 * @param {Person[]} people
 * @returns {Promise<string>} the code
 */
export async function shareKey(people) {
  const wanted = people.map(({ name }) => name).sort().join();
  let statuses;
  await until(`${wanted} share a key`, 10, async () => {
    statuses = await all(people.map(keysOf));
    return statuses.every(({ sending, code, members }) => sending && code === statuses[0].code
      && members.map(({ name }) => name.split(" ")[0]).sort().join() === wanted) || statuses;
  });
  return statuses[0].code;
}

/**
 * Leaves the call, and closes the page.
 * @param {object} ctx the act's context
 * @param {Person} person
 * @returns {Promise<void>}
 */
export async function leave(ctx, person) {
  await person.do(5, () => globalThis.maille.call?.leave());
  await person.close();
  delete ctx.people[person.name];
}
