// Participants with LiveKit's native SDKs keep their session, media, data tracks and mute state when their node fails.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Balancer, Frontend } from "../../lib/balancer.mjs";
import { assert, until } from "../../lib/check.mjs";
import { cli } from "../../lib/cli.mjs";
import { Deployment } from "../../lib/deployment.mjs";
import { start } from "../../lib/program.mjs";
import { nodeParticipant, python } from "../../lib/sdks.mjs";
import { file } from "../../lib/site.mjs";
import { token } from "../../lib/token.mjs";

const REGIONS = ["lyon", "paris", "marseille"];
const [VICTIM, STABLE] = REGIONS;
// Only the observer is on the stable node.
const COMMANDS = {
  observer: () => [python("newest"), file("sdk/participant.py")],
  newest: () => [python("newest"), file("sdk/participant.py")],
  agents: () => [python("agents"), file("sdk/participant.py")],
  node: () => [process.execPath, nodeParticipant()],
};
// Longer than a takeover, and than a node takes to find that a muted microphone is live.
const SETTLE_TIME_MS = 3000;

class Call {
  /** @type {{name: string, kind: string, peer: string}[]} */
  events = [];
  children = {};

  /** @param {string[]} movers the participants on the victim */
  constructor(movers) {
    this.everyone = ["observer", ...movers];
    this.muters = movers.filter((name) => name !== "node");
  }

  async join(ctx, room) {
    const { deployment } = ctx, { network } = deployment;
    for (const name of this.everyone) {
      const frontend = Object.assign(new Frontend(), { entry: name === "observer" ? STABLE : VICTIM });
      const port = await network.serve(STABLE, await frontend.listen(ctx.balancer, true));
      const url = `ws://${network.sites[STABLE].ipv4}:${port}?region=${frontend.entry}`;
      const [program, ...args] = network.sites.bots.command(...COMMANDS[name](), url, token(room, name, {}, deployment.key));
      const child = this.children[name] = start(ctx, `${room}-${name}`, program, args);
      createInterface(child.stdout).on("line", (line) => line.startsWith('{"kind"') && this.events.push({ name, ...JSON.parse(line) }));
    }
  }

  has(name, kind, peer = "") {
    return this.events.some((event) => event.name === name && event.kind === kind && event.peer === peer);
  }

  /** Waits until everyone has received everything that the others send, except the audio of the muted ones. */
  flows(muted = []) {
    const kinds = (from, to) => ["message", muted.includes(from) ? [] : "audio", [from, to].includes("node") ? [] : "frame"].flat();
    const since = this.events.length;
    return until("everything flows between the participants", 5, () => {
      const seen = new Set(this.events.slice(since).map(({ name, kind, peer }) => `${kind} from ${peer} to ${name}`));
      const wanted = this.everyone.flatMap((from) => this.everyone.filter((to) => to !== from)
        .flatMap((to) => kinds(from, to).map((kind) => `${kind} from ${from} to ${to}`)));
      return wanted.filter((flow) => !seen.has(flow)).map((flow) => `no ${flow}`).join("\n") || true;
    });
  }

  toggleMutes() {
    for (const name of this.muters) this.children[name].kill("SIGUSR2");
  }

  observes(kind) {
    return until(`the microphones are shown as ${kind}`, 2, () => this.muters.every((name) => this.has("observer", kind, name)));
  }

  stop() {
    return Promise.all(Object.values(this.children).map((child) => (child.kill("SIGKILL"), child.ended)));
  }
}

async function deploy(ctx) {
  for (const command of Object.values(COMMANDS)) command(); // skips the act if an SDK is missing
  const settings = async () => ({ capacity: { overload: "serve" }, room: { loudest: 0 } });
  const pathOf = () => ({ rtt: 10 });
  ctx.deployment = await Deployment.start(ctx, { regions: REGIONS, pathOf, clientSites: ["bots"], settings });
  ctx.balancer = new Balancer(REGIONS.map((region) => ctx.deployment.nodes[region]));
  ctx.undo.push(() => ctx.balancer.close());
}

function admin({ binary, deployment }, ...args) {
  return cli(...deployment.network.sites[VICTIM].command(binary, ...args));
}

async function restart({ deployment }) {
  await deployment.crash(VICTIM);
  await deployment.restart(VICTIM);
}

/** Returns a case in which the victim fails while the Python participants are muted. */
const survive = (fault, { fail, heal, unmuteMeanwhile = false, movers = ["newest", "agents", "node"] }) => async (ctx) => {
  await until("the cluster tolerates a failure", 10, () => admin(ctx, "status", "--restart-safe").then(() => true));
  await until("the balancer uses the victim", 2, () => ctx.balancer.pick(VICTIM).region === VICTIM);
  const call = new Call(movers);
  try {
    await call.join(ctx, fault);
    await call.flows();
    call.toggleMutes();
    await call.observes("muted");
    await sleep(SETTLE_TIME_MS);
    call.events = [];

    await fail(ctx);
    if (unmuteMeanwhile) call.toggleMutes();
    await until("the participants resume", 5, () => movers.every((name) => call.has(name, "reconnected")));
    if (!unmuteMeanwhile) {
      await call.flows(call.muters);
      await sleep(SETTLE_TIME_MS);
      const open = call.muters.filter((name) => call.has("observer", "unmuted", name) || call.has("observer", "audio", name));
      assert(open.length === 0, `the muted microphones of ${open} were shown as open, or heard`);
      call.toggleMutes();
    }
    await call.observes("unmuted");
    await call.flows();
    const departures = call.events.filter(({ kind }) => kind === "left");
    assert(departures.length === 0, `a session has ended: ${JSON.stringify(departures)}`);
  } finally {
    await call.stop();
    await heal(ctx);
  }
};

const signal = (name) => (ctx) => void ctx.deployment.child(VICTIM).kill(name);

export default [
  { name: "three nodes start", seconds: 60, vital: true, run: deploy },
  {
    name: "data tracks and mutes survive a kill",
    seconds: 60,
    run: survive("kill", { fail: signal("SIGKILL"), heal: restart }),
  },
  {
    name: "an unmute that is sent to a hung node takes effect",
    seconds: 60,
    // The agents' SDK does not resume until the hung node's socket has closed; see docs/clients.md.
    run: survive("hang", { fail: signal("SIGSTOP"), heal: restart, unmuteMeanwhile: true, movers: ["newest", "node"] }),
  },
  {
    name: "data tracks and mutes survive a drain",
    seconds: 60,
    run: survive("drain", { fail: (ctx) => admin(ctx, "node", "drain"), heal: (ctx) => admin(ctx, "node", "undrain") }),
  },
];
