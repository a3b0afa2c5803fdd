// Runs members of a meeting without a browser: the page's own Session, Encryption and Vault, on libwebrtc's binding for
// Node.js. They send and receive no media. It reads one request in JSON from each line of its input, and answers on one.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import webrtc from "@roamhq/wrtc";

const { RTCPeerConnection, RTCRtpReceiver, RTCRtpSender } = webrtc;
Object.assign(globalThis, {
  RTCPeerConnection, RTCRtpReceiver, RTCRtpSender, RTCRtpScriptTransform: Object, document: { visibilityState: "hidden" },
});
// A browser gives each message a task of its own, while Node.js delivers all that it has read at once.
globalThis.WebSocket = class extends WebSocket {
  constructor(url) {
    super(url);
    Object.defineProperty(this, "onmessage", { writable: true });
    this.addEventListener("message", (event) => setImmediate(() => this.onmessage(event)));
  }
};
const client = (name) => import(`../../../../node/web/page/client/${name}.js`);
const [{ Session }, { KeyVersion }, { Encryption }, { Vault }, { generatePrimitives }, kems] = await Promise.all([
  "session", "messages", "encryption/encryption", "encryption/vault", "encryption/primitives", "encryption/kem",
].map(client));

/** In ms, as in the page's worker. */
const TICK_INTERVAL = 100;
const now = () => Math.floor(performance.now());
/** @type {Set<Worker>} */
const workers = new Set();

/** @type {Map<string, Promise<boolean>>} */
const verdicts = new Map();
setInterval(() => verdicts.clear(), 10_000);

/** One thread stands for 146 devices, so it checks the signature of a message to all only once. */
const sharingVerdicts = (keys) => ({
  ...keys,
  verify: (...args) => verdicts.getOrInsertComputed(args.map((bytes) => bytes.toBase64()).join(), () => keys.verify(...args)),
});

/** Stands in for the page's worker, and notes when it has each epoch, and when it encrypts with it. */
class Worker {
  /** @type {Record<string, number>} in Unix ms, by epoch */
  received = {};
  /** @type {Record<string, number>} likewise */
  used = {};
  /** The ms for which it has had no key to encrypt with, after the first. */
  mute = 0;
  #steps = Promise.resolve();
  #steppedAt = now();
  #waiting = false;
  #vault;

  /** @param {import("../../../../node/web/page/client/encryption/worker.js").Input} input */
  async postMessage(input) {
    if (input.type === "start") {
      const keys = sharingVerdicts(await generatePrimitives([await kems.nativeHybridKem(), await kems.classicalKem()]));
      this.#vault = new Vault({ meeting: input.meeting, keys, now, report: (report, room) => this.#post({ ...report, room }) });
      workers.add(this);
      this.#post({ type: "ready" });
    } else {
      this.#vault.handle(input);
      this.step();
    }
  }

  #post(data) { queueMicrotask(() => this.onmessage({ data })); }

  step() {
    if (this.#waiting) return;
    this.#waiting = true;
    this.#steps = this.#steps.then(async () => {
      this.#waiting = false;
      await this.#vault.step();
      const { keyring } = this.#vault.cipher, sending = keyring.sending(now());
      const nameOf = ({ term, number }) => `${term.toHex()} ${number}`;
      for (const epoch of keyring.active) this.received[nameOf(epoch)] ??= Date.now();
      if (sending) this.used[nameOf(sending)] ??= Date.now();
      else if (Object.keys(this.used).length) this.mute += now() - this.#steppedAt;
      this.#steppedAt = now();
      this.#post({ type: "alive" });
    });
  }

  terminate() { workers.delete(this); }
}
setInterval(() => workers.forEach((worker) => worker.step()), TICK_INTERVAL);

const members = [];
let measured;

async function join(name, link, { region, page }) {
  const [, , id, secret] = link.split("/"), encrypted = id.endsWith("-e2ee"), worker = encrypted && new Worker();
  const member = { name, worker, startedAt: Date.now(), losses: 0 };
  members.push(member);
  async function post(route, body, pass) {
    const headers = pass && { Authorization: `Bearer ${pass}` };
    const response = await fetch(`${page}/m/api/meetings/${id}/${route}`, { method: "POST", body: JSON.stringify(body), headers });
    if (!response.ok) throw new Error(`${route}: ${await response.text()}`);
    return response.json();
  }
  const encryption = worker ? await Encryption.start(worker, { meeting: id }) : undefined;
  const { pass } = await post("open", { link: secret });
  const { token } = await post("join", { link: secret, name, tab: name, encrypted, key_version: KeyVersion.CURRENT }, pass);
  function event({ type, rejoin }) {
    if (type !== "lost" || member.session.recovering) return;
    member.losses++;
    member.session.connect(!rejoin).catch((err) => { member.error = String(err); });
  }
  member.session = new Session({ bases: [page], regions: [], token, region, encryption, on: { event } });
  member.session.receiveAudio(false);
  await member.session.connect(false);
}

const requests = {
  /** Joins one member after each interval, on the nodes in turn. */
  async join({ prefix, count, interval = 0, link, nodes }) {
    await Promise.all(Array.from({ length: count }, async (_, i) => {
      await sleep(i * interval);
      await join(`${prefix}${i}`, link, nodes[i % nodes.length]);
    }));
  },
  /** Returns the share of the time since the last call for which the thread was busy. */
  load() {
    const { utilization } = performance.eventLoopUtilization(measured);
    measured = performance.eventLoopUtilization();
    return utilization;
  },
  leave() { for (const { session } of members.splice(0)) session.close(true); },
  report: () => members.map(({ name, startedAt, losses, error, session, worker: { received, used, mute } }) => {
    const { keys } = session.report();
    return { name, startedAt, losses, error, received, used, mute, code: keys?.code, listed: keys?.members.length };
  }),
};

for await (const line of createInterface(process.stdin)) {
  const { method, ...options } = JSON.parse(line);
  const reply = await Promise.try(requests[method], options).then((result) => ({ result }), (err) => ({ error: String(err) }));
  console.log(JSON.stringify(reply));
}
process.exit(0);
