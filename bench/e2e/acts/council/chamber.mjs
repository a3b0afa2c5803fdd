// A council on three nodes: its chair, a member on each browser, an application on livekit-client, and a caller.
import { setTimeout as sleep } from "node:timers/promises";
import { DESKTOP, KeyboardUser } from "../../lib/accessibility.mjs";
import { Baresip } from "../../lib/baresip.mjs";
import { open } from "../../lib/browser.mjs";
import { until } from "../../lib/check.mjs";
import { cli } from "../../lib/cli.mjs";
import { openOffice } from "../../lib/meetingservice.mjs";
import { Person } from "../../lib/people.mjs";
import { need } from "../../lib/program.mjs";
import { SENTENCE, breathlessMicrophone } from "../timings/group-move.mjs";

const REGIONS = ["paris", "lyon", "brest"], DIAL_IN = "+33199001234";
/** Longer than the act. */
const CALL_SECONDS = 900;
/** In ms. */
const KEY_INTERVAL = 250;

/** The operator's streaming server is in Paris, because the browsers' sites are behind NATs. */
export const streamServerOf = (sites) => `rtmp://${sites.paris.ipv4}:1935/live`;

/** Starts the nodes, and lets the chair open the settings. The chair's node is the Raft leader. */
export async function openChamber(ctx, locale) {
  need("baresip", "baresip-core");
  const office = await openOffice(ctx, {
    regions: REGIONS, clientSites: ["chromium", "firefox"], chromiumFlags: [await breathlessMicrophone(ctx.out)],
    pathOf: (_, to) => ({ rtt: REGIONS.includes(to) ? 10 : 40 }),
    settings: ({ sites }, region) => ({
      meetings: { enabled: true, dial_in_number: DIAL_IN, stream_servers: [streamServerOf(sites)] },
      sip: { port: 5060, media_ports: "20000-23999", trunks: [{ name: "pbx", addresses: [sites[region].ipv4] }] },
    }),
  });
  const { deployment } = office, findings = new Set();
  const admin = new URL(deployment.nodes.paris.admin).host;
  const { leader } = JSON.parse(await cli(ctx.binary, "status", "--json", "--admin", admin));
  const [second, third] = REGIONS.filter((region) => region !== leader);
  const context = { ...DESKTOP, locale, acceptDownloads: true };
  const keyboard = (view) => new KeyboardUser(view, findings, deployment.out);
  const settingsURL = (region) => deployment.nodes[region].page + office.meeting.host;
  async function openSettings(region) {
    const view = await open(await deployment.chromium(), "settings", settingsURL(region), deployment.out, context);
    ctx.guests.push({ view });
    await view.page.click("#open-settings");
    await view.page.click("#open-activities");
    return keyboard(view);
  }
  return { ...office, findings, leader, second, third, context, keyboard, openSettings };
}

/** Asks to join as the page does, and returns the response. */
export async function knock({ deployment, meeting }, region, route, name) {
  const [, , id, link] = meeting.guest.split("/");
  const url = `${deployment.nodes[region].http}/m/api/meetings/${id}/${route}`;
  return (await fetch(url, { method: "POST", body: JSON.stringify({ link, name }) })).json();
}

/** Presses keys at a person's pace. baresip would send two equal digits as one. */
export async function dialKeys(phone, keys) {
  for (const key of keys) {
    await sleep(KEY_INTERVAL);
    phone.press(key);
  }
}

/** Adds a caller to the chamber. */
export async function callIn(ctx, chamber) {
  const { deployment: { network }, third } = chamber;
  const options = { sentence: SENTENCE, codec: "PCMA/8000/1", seconds: CALL_SECONDS, network, site: third };
  chamber.phone = await Baresip.open(ctx, "0199001234", options);
  await chamber.phone.dial(`sip:${DIAL_IN}@${network.sites[third].ipv4}:5060`);
  await dialKeys(chamber.phone, (await knock(chamber, third, "open")).dial_in.pin);
}

/** Adds everyone to the chamber, by their roles. */
export async function convene(ctx, chamber) {
  const { deployment, meeting, enter, leader, second, third, context } = chamber;
  chamber.chair = await enter("Chair", { region: leader, link: meeting.host, context });
  chamber.member = await enter("Member", { region: second, context });
  chamber.firefox = await enter("Firefox", { region: third, browser: "firefox" });

  const view = await open(await deployment.chromium(), "Application", deployment.testPage, deployment.out);
  const url = `${deployment.nodes[second].ws}?region=${second}`;
  chamber.application = ctx.people.Application = new Person(view, { name: "Application", region: second, url });
  await chamber.application.join((await knock(chamber, second, "join", "Application")).token, { publish: false });

  await callIn(ctx, chamber);
  await until("the caller is in the meeting", 15, async () => (await namesSeenBy(chamber.chair)).length === 5);
}

/** Returns the first word of each name in a page's roster, sorted. */
export const namesSeenBy = (person) =>
  person.do(5, ({ session }) => [...session.roster.participants.values()].map(({ name }) => name.split(" ")[0]).sort());

/** Waits until a page's room has exactly these participants. */
export const meets = (person, ...names) => until(`${person.name} is with ${names}`, 15, async () => {
  const seen = await namesSeenBy(person);
  return seen.join() === [person.name, ...names].sort().join() || seen;
});
