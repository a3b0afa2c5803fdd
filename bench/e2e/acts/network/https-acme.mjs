// A node that obtains its certificate by ACME, and serves signalling and TURN on port 443 to a client that can reach
// nothing else.
import { once } from "node:events";
import net from "node:net";
import { launch } from "../../lib/browser.mjs";
import { assert, Skip, until } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { here, Namespace } from "../../lib/namespace.mjs";
import { get, pebble } from "../../lib/pebble.mjs";
import { Person } from "../../lib/people.mjs";
import { site } from "../../lib/site.mjs";
import { standing } from "../../lib/standing.mjs";
import { token } from "../../lib/token.mjs";

const DOMAIN = "meet.maille.test";
// More than maxAnonymous in node/https.
const IDLE_CONNECTIONS = 4200;

/** Requests a path over HTTPS, and verifies the certificate against the CA's root. */
const fetchSecure = (ctx, path) => get(`https://${here}${path}`, { servername: DOMAIN, ca: ctx.ca.root });

async function obtain(ctx) {
  ctx.ns = await Namespace.open();
  ctx.undo.push(() => ctx.ns.close());
  ctx.ca = await pebble(ctx, here);
  ctx.deployment = await Deployment.start(ctx, {
    address: here,
    regions: ["paris"],
    env: { SSL_CERT_FILE: ctx.ca.trust },
    settings: () => ({ https: { domain: DOMAIN, acme_url: ctx.ca.url } }),
  });
  await until("/readyz answers over HTTPS", 20, () => fetchSecure(ctx, "/readyz").then((res) => res.status === 200 || res, String));
  const page = await fetchSecure(ctx, "/r/standup");
  assert(page.status === 200 && page.body.includes("<html"), `the meeting page answers ${page.status}`);
}

/** Blocks everything that leaves the namespace, except TCP to port 443. */
async function allowOnly443(ns) {
  await ns.inside("ip", "rule", "add", "ipproto", "tcp", "dport", "443", "lookup", "main", "pref", "10").catch((err) => {
    throw new Skip(`this kernel has no rules by port: ${err.stderr?.trim()}`);
  });
  for (const protocol of ["tcp", "udp"]) await ns.inside("ip", "rule", "add", "ipproto", protocol, "prohibit", "pref", "20");
}

/** Waits until each of the participants sees and hears all the others. */
export async function framesFlow(people) {
  const pairs = people.flatMap((viewer) => people.filter((from) => from !== viewer).map((from) => [viewer, from]));
  await Promise.all(pairs.map(async ([viewer, from]) => {
    const before = (await viewer.received())[`${from.name}/camera`]?.frames ?? 0;
    await until(`${viewer.name} sees and hears ${from.name}`, 20, async () => {
      const all = await viewer.received();
      return (all[`${from.name}/camera`]?.frames > before + 15 && all[`${from.name}/microphone`]?.energy > 0) || all;
    });
  }));
}

/** Lets olga and ines meet on the node at address. It resolves to the site and to olga's browser, for more participants. */
export async function meet(ctx, { domain, address, key }) {
  const page = await site({}, here);
  ctx.undo.push(async () => page.close());
  // Chromium has no option to add a root certificate. The previous case has verified the chain.
  const more = [
    "--ignore-certificate-errors", `--host-resolver-rules=MAP ${domain} ${address}, MAP *.com ~NOTFOUND`,
    `--unsafely-treat-insecure-origin-as-secure=${new URL(page.url).origin}`,
  ];
  const executables = { olga: undefined, ines: await ctx.ns.wrapper(ctx.out, process.env.CHROMIUM || "/usr/bin/chromium") };
  const browsers = {};
  for (const [name, executable] of Object.entries(executables)) {
    const browser = (browsers[name] = await launch({ executable, more }));
    ctx.undo.push(() => browser.close());
    ctx.people[name] = await Person.open({ ...ctx, browser, site: page }, { name, url: `wss://${domain}` });
  }
  standing.allow({ tcp: ["ines"] });
  await allowOnly443(ctx.ns); // after the test page has loaded, which is on another port
  await Promise.all(Object.values(ctx.people).map((p) => p.join(token(ctx.room, p.name, {}, key))));
  await framesFlow(Object.values(ctx.people));
  for (const [name, relay] of [["olga", null], ["ines", "tls"]]) {
    const list = await ctx.people[name].ask(5, "transports");
    assert(list.length > 0 && list.every((t) => t.relay === relay), `${name} should have relay ${relay}: ${JSON.stringify(list)}`);
  }
  return { site: page, browser: browsers.olga };
}

/** The idle connections come from olga's address, and are newer than her WebSocket. */
async function crowd(ctx) {
  const sockets = [];
  ctx.undo.push(async () => sockets.forEach((s) => s.destroy()));
  while (sockets.length < IDLE_CONNECTIONS) {
    const batch = Array.from({ length: 100 }, () => net.connect(443, here).on("error", () => {}).resume());
    sockets.push(...batch);
    await Promise.all(batch.map((s) => once(s, "connect")));
  }
  assert((await fetchSecure(ctx, "/readyz")).status === 200, "a new client is not served");
  await framesFlow(Object.values(ctx.people));
  assert(sockets[0].closed, "the oldest idle connection is still open");
}

export default [
  { name: "a node obtains its certificate by ACME and serves HTTPS", seconds: 90, run: obtain, vital: true },
  {
    name: "participants meet over wss, one of them through TCP port 443 alone", seconds: 90, vital: true,
    run: async (ctx) => void (await meet(ctx, { domain: DOMAIN, address: here, key: ctx.deployment.key })),
  },
  { name: "idle connections to port 443 lock nobody out", seconds: 45, run: crowd },
];
