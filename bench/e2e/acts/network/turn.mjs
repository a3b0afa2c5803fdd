// Clients that reach a node through its TURN server alone, by UDP and by TLS, and what meeting
// apps test of a server (livekit-client's ConnectionCheck).
import { execFile } from "node:child_process";
import path from "node:path";
import { promisify } from "node:util";
import { launch } from "../../lib/browser.mjs";
import { assert, Skip, until } from "../../lib/check.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { assertHybrid } from "../../lib/keyexchange.mjs";
import { Person } from "../../lib/people.mjs";
import { standing } from "../../lib/standing.mjs";
import { token } from "../../lib/token.mjs";

const run = promisify(execFile);
const UDP = 13478;
const TLS = 15349;

async function enter(ctx) {
  const turn = ({ region, certs }) =>
    region === "paris"
      ? { turn: { udp_port: UDP } }
      : { turn: { tls_port: TLS, domain: "localhost", cert: path.join(certs, "node.crt"), key: path.join(certs, "node.key") } };
  const deployment = await Deployment.start(ctx, { regions: ["paris", "lyon"], settings: turn });
  // The certificate is of the cluster's own authority, which no browser trusts.
  const browser = await launch({ more: ["--ignore-certificate-errors"] });
  ctx.undo.push(() => browser.close());
  Object.assign(ctx, { deployment, through: { ...ctx, browser, key: deployment.key } });
}

async function relayed(ctx) {
  const { nodes } = ctx.deployment;
  standing.allow({ tcp: ["tess"] });
  const connect = { rtcConfig: { iceTransportPolicy: "relay" } };
  for (const [name, region, v0] of [["uma", "paris", false], ["tess", "lyon", true]]) {
    ctx.people[name] = await Person.enter(ctx.through, ctx.room, { name, url: nodes[region].ws, region, v0 }, { connect });
  }
  const { uma, tess } = ctx.people;
  for (const [viewer, from] of [[uma, tess], [tess, uma]]) {
    await until(`${viewer.name} sees and hears ${from.name}`, 20, async () => {
      const all = await viewer.received();
      return (all[`${from.name}/camera`]?.frames > 30 && all[`${from.name}/microphone`]?.energy > 0) || all;
    });
  }
  for (const [person, by] of [[uma, "udp"], [tess, "tls"]]) {
    const list = await person.ask(5, "transports");
    assert(list.length === person.joined.peers && list.every((t) => t.relay === by), `${person.name} is not relayed by ${by}: ${JSON.stringify(list)}`);
  }
  await assertHybrid(ctx, [uma, tess]);
}

async function check(ctx) {
  await Promise.all(Object.values(ctx.people).map((p) => p.close()));
  ctx.people = {};
  const { ws } = ctx.deployment.nodes.lyon;
  const person = await Person.open(ctx.through, { name: "nora", url: ws });
  ctx.people.nora = person;
  standing.allow({ reconnects: ["nora"], tcp: ["nora"] }); // each check joins again, one of them by TURN over TLS
  const names = ["Websocket", "WebRTC", "TURN", "Reconnect", "PublishAudio", "PublishVideo"];
  for (const name of names) {
    const found = await person.do(30, (_, url, key, what) => new window.LivekitClient.ConnectionCheck(url, key)[`check${what}`](), ws, token("check", "nora", {}, ctx.deployment.key), name);
    const bad = found.logs.filter((l) => l.level !== "info" && !l.message.startsWith("Server is insecure"));
    assert(found.status === 3 && bad.length === 0, `${name}: ${JSON.stringify(found)}`); // 3 is CheckStatus.SUCCESS
  }
}

/** coturn's client gets an allocation by each transport, and can name no peer but the node's media. */
async function coturn(ctx) {
  await run("sh", ["-c", "command -v turnutils_uclient"]).catch(() => {
    throw new Skip("needs turnutils_uclient (package coturn)");
  });
  const servers = await Promise.all(["uma", "tess"].map((name) => ctx.people[name].do(5, (c) => c.room.engine.latestJoinResponse.iceServers[0])));
  await Promise.all([["-p", UDP], ["-t", "-S", "-p", TLS]].map(async (flags, i) => {
    const { username, credential } = servers[i];
    const ask = (peer) =>
      run("turnutils_uclient", ["-v", "-c", "-s", "-n", "1", "-u", username, "-w", credential, "-e", peer, "-r", 7882 + 10 * i, ...flags, "127.0.0.1"].map(String), { timeout: 30_000 })
        .then((r) => r.stdout, (err) => err.stdout);
    const [own, other] = await Promise.all([ask("127.0.0.1"), ask("127.0.0.2")]);
    assert(/Received relay addr/.test(own) && /tot_send_msgs=1/.test(own), `no allocation with ${flags}: ${own}`);
    assert(/Received relay addr/.test(other) && /create permission error 403/.test(other), `another peer is not refused with ${flags}: ${other}`);
  }));
}

export default [
  { name: "nodes with a TURN server", seconds: 60, run: enter, vital: true },
  { name: "clients that only relay publish and see media, by UDP and by TLS", seconds: 90, run: relayed },
  { name: "coturn's client is relayed to the node's media and to nothing else", seconds: 70, run: coturn },
  { name: "livekit-client's connection check passes", seconds: 150, run: check },
];
