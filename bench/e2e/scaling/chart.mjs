// Nodes in two regions start from what Helm renders. Paris uses an enrolment credential and built-in HTTPS. Lyon joins
// with one certificate per pod, and needs no capability.
import { appendFile, readdir, readFile, writeFile } from "node:fs/promises";
import path from "node:path";
import { loadAll } from "js-yaml";
import { assert, until } from "../lib/check.mjs";
import { get, pebble } from "../lib/pebble.mjs";
import { need } from "../lib/program.mjs";
import { file } from "../lib/site.mjs";
import { GATEWAY, LAN, readFiles, run } from "./lan.mjs";
import { startPod } from "./pod.mjs";

const DOMAIN = "meet.maille.test";
const NET_BIND_SERVICE = 1 << 10;

/** Renders a release, creates its secrets and starts its pods. */
async function install(ctx, name, values) {
  const valuesFile = path.join(ctx.lan.dir, `${name}.json`);
  await writeFile(valuesFile, JSON.stringify(values));
  const objects = loadAll(await run("helm", "template", name, file("../../deploy/helm/maille"), "-f", valuesFile));
  for (const secret of objects.filter((o) => o.kind === "Secret")) ctx.secrets[secret.metadata.name] = secret.stringData;
  const release = { name, spec: objects.find((o) => o.kind === "StatefulSet").spec, machines: [] };
  await scale(ctx, release, release.spec.replicas);
  return release;
}

/** Adds pods from the unchanged template, as kubectl scale does. */
async function scale(ctx, { name, spec, machines }, replicas) {
  while (machines.length < replicas) {
    const machine = await ctx.lan.addMachine();
    machine.root = await startPod(ctx, machine, `${name}-${machines.length}`, spec.template.spec, ctx.secrets);
    machines.push(machine);
  }
  await ctx.lan.resolve(spec.serviceName, machines);
}

async function checkPods(release, capabilities, certs) {
  for (const machine of release.machines) {
    const status = await readFile(`/proc/${machine.child.pid}/status`, "utf8");
    const field = (name) => status.match(new RegExp(`^${name}:\\s+(\\w+)`, "m"))[1];
    assert(field("Uid") === "7880" && parseInt(field("CapPrm"), 16) === capabilities, `${machine.name} runs as ${field("Uid")} with ${field("CapPrm")}`);
    assert(machine.region === release.name, `${machine.name} is in ${machine.region}`);
    const visible = (await readdir(path.join(machine.root, "etc/maille/certs"))).sort().join(" ");
    assert(visible === certs, `${machine.name} sees ${visible}`);
  }
}

async function firstRegion(ctx) {
  need("helm");
  const lan = (ctx.lan = await LAN.open(ctx));
  await lan.forward(443, () => lan.running);
  ctx.ca = await pebble(ctx, GATEWAY, GATEWAY);
  await run(ctx.binary, "cert", "credential", "--ca", lan.ca, "--region", "paris", "--dir", lan.dir);
  ctx.secrets = {
    "maille-settings": { keys: `{${ctx.key.name}: ${ctx.key.secret}}`, gossip_keys: ctx.deployment.gossipKey },
    "maille-credential": await readFiles({ "ca.crt": `${lan.dir}/ca.crt`, "credential.pem": `${lan.dir}/credential.pem` }),
    acme: await readFiles({ "ca.crt": ctx.ca.trust }),
  };
  ctx.paris = await install(ctx, "paris", {
    credentialSecret: "maille-credential",
    podMonitor: { enabled: true },
    extraEnv: [{ name: "SSL_CERT_FILE", value: "/acme/ca.crt" }],
    extraVolumes: [{ name: "acme", secret: { secretName: "acme" } }],
    extraVolumeMounts: [{ name: "acme", mountPath: "/acme" }],
    config: { https: { domain: DOMAIN, acme_url: ctx.ca.url }, ingress: { rtmp_port: 1935 }, sip: { port: 5060 } },
  });
  await checkParis(ctx);
}

async function checkParis(ctx) {
  await ctx.lan.settled(3);
  await checkPods(ctx.paris, NET_BIND_SERVICE, "ca.crt credential.pem");
  for (const { name, address } of ctx.paris.machines) {
    await until(`${name} serves HTTPS`, 5, async () => (await get(`https://${address}/readyz`, { servername: DOMAIN, ca: ctx.ca.root })).status === 200);
    assert(/^maille_utilisation_ratio /m.test(await (await fetch(`http://${address}:6790/metrics`)).text()), `${name} exports no utilisation`);
  }
}

/** Updates the secret, as the kubelet does in running pods, and revokes the old credential. */
async function replaceCredential(ctx) {
  const { lan, paris: { machines } } = ctx;
  const [old] = (await machines[0].cli("keys", "list")).match(/(?<=^credential +)\S+/m);
  await run(ctx.binary, "cert", "credential", "--ca", lan.ca, "--region", "paris", "--dir", lan.dir);
  for (const { root } of machines) await writeFile(`${root}/etc/maille/certs/credential.pem`, await readFile(`${lan.dir}/credential.pem`));
  await until("no node uses the old credential", 3, async () => (await machines[0].cli("cert", "revoke", old)).includes("is revoked"));
  await lan.settled(5);
  assert(!lan.machines.some((m) => m.child.printed.includes("link down")), "a link was interrupted");
}

async function reload(ctx) {
  const [machine] = ctx.paris.machines;
  await appendFile(`${machine.root}/etc/maille/node.yaml`, "log_level: debug\n");
  const outcome = await machine.cli("node", "reload");
  assert(outcome === "applied: log_level\n", outcome);
}

async function secondRegion(ctx) {
  const { lan } = ctx;
  const files = { "ca.crt": `${lan.ca}/ca.crt` };
  for (const name of ["lyon-0", "lyon-1"]) {
    await run(ctx.binary, "cert", "node", "--ca", lan.ca, "--name", name, "--region", "lyon", "--dir", `${lan.dir}/${name}`);
    for (const kind of ["crt", "key"]) files[`${name}.${kind}`] = `${lan.dir}/${name}/node.${kind}`;
  }
  ctx.secrets["maille-certs"] = await readFiles(files);
  const lyon = await install(ctx, "lyon", { replicas: 2, seeds: [`${lan.machines[0].address}:7946`], config: { bootstrap_expect: 0 } });
  await lan.settled(5);
  await checkPods(lyon, 0, "ca.crt node.crt node.key");
}

export default {
  cases: [
    { name: "the first region starts, and serves HTTPS on port 443", seconds: 30, vital: true, run: firstRegion },
    { name: "an added pod enrols", seconds: 20, run: (ctx) => scale(ctx, ctx.paris, 4).then(() => checkParis(ctx)) },
    { name: "a second region joins under its own name", seconds: 20, run: secondRegion },
    { name: "a credential is replaced and revoked without a restart", seconds: 10, run: replaceCredential },
    { name: "an enrolled node reloads its configuration", seconds: 5, run: reload },
  ],
};
