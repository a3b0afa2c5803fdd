// The examples of deploy/proxy, each with a meeting behind it whose node is killed. Only their addresses and
// certificates are replaced.
import { readFile, writeFile } from "node:fs/promises";
import path from "node:path";
import { launch } from "../../lib/browser.mjs";
import { assert, until } from "../../lib/check.mjs";
import { cli } from "../../lib/cli.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { Person } from "../../lib/people.mjs";
import { need, start } from "../../lib/program.mjs";
import { file } from "../../lib/site.mjs";
import { standing } from "../../lib/standing.mjs";

const [HTTP, HTTPS] = [18080, 18443];
const NAME = `meet.example.org:${HTTPS}`;
// Of a token with the settings of a room.
const LONG = { metadata: "x".repeat(20_000) };

/** For each program: its example, what is changed in it, and its arguments. */
const proxies = {
  nginx: {
    example: "nginx.conf",
    adapt: (text, { cert, key, dir }) => `daemon off; master_process off; pid ${dir}/nginx.pid; events {} http { access_log off; ${text} }`
      .replace(/listen \[::\].*/g, "").replace("listen 80", `listen 127.0.0.1:${HTTP}`).replace("listen 443", `listen 127.0.0.1:${HTTPS}`)
      .replace(/\S+fullchain.pem/, cert).replace(/\S+privkey.pem/, key),
    args: (config) => ["-e", "stderr", "-c", config],
  },
  haproxy: {
    example: "haproxy.cfg",
    adapt: (text, { both }) => text.replace(":::80 v4v6", `127.0.0.1:${HTTP}`).replace(":::443 v4v6", `127.0.0.1:${HTTPS}`).replace("/etc/haproxy/maille.pem", both),
    args: (config) => ["-n", 100, "-f", config],
  },
  caddy: {
    example: "Caddyfile",
    adapt: (text) => `{\nadmin off\nlocal_certs\nskip_install_trust\ndefault_bind 127.0.0.1\nhttp_port ${HTTP}\nhttps_port ${HTTPS}\n}\n${text}`,
    args: (config) => ["run", "--adapter", "caddyfile", "--config", config],
  },
  traefik: {
    example: "traefik.yaml",
    adapt: (text) => text.replace("certResolver: letsencrypt", ""),
    args: (config) => [`--providers.file.filename=${config}`, `--entrypoints.websecure.address=127.0.0.1:${HTTPS}`, "--global.checknewversion=false"],
  },
};

async function begin(ctx, program) {
  need(program);
  const deployment = (ctx.deployment = await Deployment.start(ctx, { settings: () => ({ drain_s: 1 }) }));
  const { dir } = deployment;
  const { example, adapt, args } = proxies[program];
  const [cert, key, both, config] = ["paris/certs/node.crt", "paris/certs/node.key", "both.pem", `maille-${example}`].map((name) => path.join(dir, name));
  await writeFile(both, [await readFile(cert), await readFile(key)]);
  const text = (await readFile(file(`../../deploy/proxy/${example}`), "utf8")).replace("10.1.0.11:7880", "127.0.0.1:7880").replace("10.1.0.12:7880", "127.0.0.1:7890");
  await writeFile(config, adapt(text, { cert, key, both, dir }));
  ctx.proxy = start(ctx, "proxy", program, args(config), { XDG_DATA_HOME: dir, XDG_CONFIG_HOME: dir });

  const browser = await launch({ more: ["--ignore-certificate-errors", "--host-resolver-rules=MAP meet.example.org 127.0.0.1, MAP *.com ~NOTFOUND"] });
  ctx.undo.push(() => browser.close());
  const page = await browser.newPage();
  await until(`${program} passes requests on`, 10, async () => (await page.goto(`https://${NAME}/readyz`)).ok() || ctx.proxy.printed);
  const enter = async (name, url, claims) =>
    (ctx.people[name] = await Person.enter({ ...ctx, browser, key: deployment.key }, ctx.room, { name, url, claims }, { publish: false }));
  const speaker = await enter("marc", `${deployment.nodes.marseille.ws}?region=marseille`);
  await speaker.ask(10, "microphone", true);
  await speaker.ask(5, "hum", 440);
  await (await enter("long", `wss://${NAME}`, LONG)).ask(5, "leave");
  // Both have their media in Paris. The proxy gives the signalling of one of them to Lyon.
  ctx.listeners = [await enter("ada", `wss://${NAME}?region=paris`), await enter("amy", `wss://${NAME}?region=paris`)];
  for (const p of ctx.listeners) await p.do(5, noteArrivals);
  await everybodyHears(ctx);
}

/** Runs in the page: notes when packets of the speaker have arrived, also through a new connection. */
function noteArrivals(c) {
  let before;
  c.arrivals = [];
  setInterval(async () => {
    const packets = (await c.received())["marc/microphone"]?.packets;
    if (packets && packets !== before) c.arrivals.push(performance.now());
    before = packets;
  }, 40);
}

async function everybodyHears(ctx) {
  for (const p of ctx.listeners) {
    const before = await p.do(5, (c) => c.arrivals.length);
    await until(`${p.name} hears the speaker`, 10, async () => (await p.do(5, (c) => c.arrivals.length)) > before + 25 || p.view.lines.slice(-5));
  }
}

async function survive(ctx, what, fault) {
  for (const p of ctx.listeners) await p.do(5, (c) => void (c.arrivals = [performance.now()]));
  standing.allow({ reconnects: ctx.listeners.map((p) => p.name) });
  await fault();
  await everybodyHears(ctx);
  const gaps = [];
  for (const p of ctx.listeners) {
    await until(`${p.name} has reconnected`, 10, async () => (await p.seen({ type: "reconnected" })).length > 0);
    assert((await p.do(5, (c) => c.room.localParticipant.sid)) === p.joined.sid, `${p.name} rejoined instead of resuming`);
    gaps.push(await p.do(5, (c) => Math.max(...c.arrivals.slice(1).map((at, i) => at - c.arrivals[i]))));
  }
  ctx.report.measure(`${what}: longest audio gap`, Math.max(...gaps), "ms");
}

async function drainKeepsConnections(ctx) {
  await cli(ctx.binary, "node", "drain", "--admin", "127.0.0.1:6799");
  await until("HAProxy takes the node for stopping, and not for dead", 5, () => /paris-2 is stopping/.test(ctx.proxy.printed) || ctx.proxy.printed);
  await cli(ctx.binary, "node", "undrain", "--admin", "127.0.0.1:6799");
  await until("HAProxy sees the end of the drain", 5, () => /paris-2 is UP/.test(ctx.proxy.printed) || ctx.proxy.printed);
}

function freeze(ctx) {
  const node = ctx.deployment.child("paris");
  node.kill("SIGSTOP");
  ctx.undo.push(async () => { node.kill("SIGCONT"); });
}

const behind = (name, program, ...cases) => ({
  name: `proxy-${name}`,
  cases: [{ name: "people join, also with a token of 27 kB", seconds: 60, vital: true, run: (ctx) => begin(ctx, program) }, ...cases],
});

export default [
  ...Object.keys(proxies).map((program) =>
    behind(program, program, { name: "their node is killed", seconds: 30, run: (ctx) => survive(ctx, `${program}, node killed`, () => ctx.deployment.crash("paris")) })),
  behind("frozen", "haproxy",
    { name: "a drained node keeps its connections", seconds: 20, run: drainKeepsConnections },
    { name: "their node stands still", seconds: 30, run: (ctx) => survive(ctx, "haproxy, node frozen", () => freeze(ctx)) }),
];
