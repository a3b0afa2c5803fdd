// A room of pages that run the real vault on symbolic cryptography, in virtual time, behind a server that can
// misbehave. A signature or a wrap is a handle into the world's tables, so nobody can forge or open one, and the tests
// can tell exactly who could know a key. Pages can have slow links and slow processors.
import { decodeKeyEnvelope, decodeKeyMessage } from "../../../node/web/page/client/messages.js";
import { CLASSICAL, HYBRID } from "../../../node/web/page/client/encryption/kem.js";
import { MEDIA_RETENTION } from "../../../node/web/page/client/encryption/keyring.js";
import { Vault } from "../../../node/web/page/client/encryption/vault.js";

/** In ms. */
export const TICK = 100;
/** In bytes, of Ed25519, AES-GCM's tag and the KEMs. */
const SIZES = {
  signer: 32, signature: 64, tag: 16, publicKey: { [HYBRID]: 1216, [CLASSICAL]: 32 },
  encapsulation: { [HYBRID]: 1120, [CLASSICAL]: 32 },
};
/** In bytes: what SCTP, DTLS, UDP, IP and the data packet add to every 1,200. */
const PACKET_SIZE = 1200, HEADER_SIZE = 110;
/** The key messages that a node forwards for one sender, per second and at once (node/room/data/keys.go). */
const MESSAGE_RATE = 20, MESSAGE_BURST = 60;

const view = (bytes) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
export const hex = (bytes) => view(bytes).toString("hex");

/** Returns a generator of numbers from 0 to 1 (mulberry32). lib/random.mjs is too slow for millions of draws. */
export function generator(seed) {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

/** An ordered queue, such as a link or a processor. */
class Queue {
  freeAt = 0;

  /** Returns when a job that arrives at a time is done. */
  pass(time, duration) { return this.freeAt = Math.max(this.freeAt, time) + duration; }
}

/** Returns the ms for which a message occupies a link of so many kbit/s. */
function transmissionTime({ payload, to = [] }, kbits) {
  const size = payload.length + to.join("..").length;
  return 8 * (size + HEADER_SIZE * Math.ceil(size / PACKET_SIZE)) / kbits;
}

export class World {
  now = 0;
  /** The pages that run, by identity. */
  pages = new Map();
  /** The roster, by identity. */
  seats = new Map();
  /** Every message that a page has sent. */
  log = [];
  /** For each epoch key, the signature keys of those for whom it was wrapped. */
  recipients = new Map();
  /** Returns the delays in ms of the copies that a page gets of a message. The default is an honest server's. */
  route = () => [0];
  /** The key from which each derived key follows. */
  #parents = new Map();
  #children = new Map();
  #terms = [];
  #flights = [];
  #realistic;

  /** A realistic world has the real sizes, and a node's limit on messages. */
  constructor(seed, { realistic = false } = {}) {
    this.random = generator(seed);
    this.#realistic = realistic;
  }

  /** Returns the signature keys of those for whom an epoch key was wrapped, or a key from which it follows. */
  knowers(key) {
    const knowers = new Set();
    for (let known = key; known; known = this.#parents.get(known)) {
      for (const signer of this.recipients.get(known) ?? []) knowers.add(signer);
    }
    return knowers;
  }

  #handle(term, size) {
    const bytes = Buffer.alloc(this.#realistic ? size : 4);
    bytes.writeUInt32BE(this.#terms.push(term) - 1);
    return new Uint8Array(bytes);
  }

  #term(bytes) {
    return bytes.length === 4 || (this.#realistic && bytes.length > 4) ? this.#terms[view(bytes).readUInt32BE()] : undefined;
  }

  /** Returns the Primitives of a new page. */
  primitives(hybrid = true) {
    const owner = {}, signer = this.#handle({ owner }, SIZES.signer), kems = hybrid ? [HYBRID, CLASSICAL] : [CLASSICAL];
    const random = (size) => Uint8Array.from({ length: size }, () => this.random() * 256);
    owner.signer = hex(signer);
    const channel = (secret) => ({
      wrap: async (epoch, key) => {
        if ((secret.wrapped[epoch] ??= hex(key)) !== hex(key)) throw new Error("a wrapping key has encrypted two keys");
        this.recipients.set(hex(key), (this.recipients.get(hex(key)) ?? new Set()).add(secret.recipient.signer));
        return this.#handle({ secret, epoch, key }, key.length + SIZES.tag);
      },
      unwrap: async (epoch, wrapped) => {
        const term = this.#term(wrapped);
        if (term?.secret !== secret || term.epoch !== epoch) throw new Error("not authentic");
        return term.key;
      },
    });
    return {
      signer, random,
      publicKeys: new Map(kems.map((kem) => [kem, this.#handle({ kem, recipient: owner }, SIZES.publicKey[kem])])),
      derive: async (key) => {
        const next = this.#children.get(hex(key)) ?? random(key.length);
        this.#children.set(hex(key), next);
        this.#parents.set(hex(next), hex(key));
        return next;
      },
      sign: async (data) => this.#handle({ by: owner, data }, SIZES.signature),
      verify: async (key, signature, data) => {
        const { by, data: signed } = this.#term(signature) ?? {};
        return Boolean(by) && by === this.#term(key)?.owner && view(signed).equals(data);
      },
      encapsulate: async (kem, publicKey, info) => {
        const { recipient, kem: actual } = this.#term(publicKey) ?? {}, secret = { recipient, kem, info, wrapped: {} };
        if (actual !== kem || !recipient) throw new Error("not a public key");
        const encapsulation = this.#handle({ encapsulated: secret }, SIZES.encapsulation[kem]);
        return { encapsulation, channel: channel(secret) };
      },
      decapsulate: async (kem, encapsulation, info) => {
        const secret = this.#term(encapsulation)?.encapsulated;
        const matches = secret?.recipient === owner && secret.kem === kem && view(secret.info).equals(info);
        return channel(matches ? secret : {});
      },
    };
  }

  /**
   * Starts a page with new keys, without a seat. Each has its own clock.
   * uplink and downlink are in kbit/s, and operationTime is the ms that a signature, its check or a KEM takes.
   */
  start(identity, options = {}) {
    const { hybrid, keys = this.primitives(hybrid), room = "main", name = identity.toUpperCase(), ...device } = options;
    const offset = Math.floor(this.random() * 1e6), self = { identity, name };
    const page = {
      identity, self, keys, room, connected: true, reports: [], now: () => this.now + offset,
      uplink: Infinity, downlink: Infinity, operationTime: 0, ...device,
      queues: { processor: new Queue(), up: new Queue(), down: new Queue(), messages: new Queue() },
    };
    const timed = ["sign", "verify", "encapsulate", "decapsulate"].map((operation) => [operation, (...args) => {
      page.queues.processor.pass(this.now, page.operationTime);
      return keys[operation](...args);
    }]);
    page.vault = new Vault({
      meeting: "meeting", keys: { ...keys, ...Object.fromEntries(timed) }, now: page.now,
      report: (report) => {
        if (report.type === "keys") this.#send(page, report);
        else if (report.type === "status") page.status = report.status;
        else page.reports.push(report);
      },
    });
    return page;
  }

  /** Starts a page, and gives it a seat. */
  join(identity, { role, ...options } = {}) {
    const page = this.start(identity, options);
    this.pages.set(identity, page);
    this.seats.set(identity, { ...page.self, joinedAtMs: this.now, role });
    this.stale = true;
    this.inform(page);
    return page;
  }

  /** Gives a page the roster, or another list of seats. */
  inform(page, seats = [...this.seats.values()]) {
    const presence = { seats, count: seats.length, connected: page.connected };
    page.vault.handle({ type: "room", name: page.room, self: page.self, presence });
  }

  /** Takes a participant out of the roster. Only the witnesses are told why. A removed page can stay alive. */
  depart(identity, { removed = false, witnesses = [...this.pages.values()], alive = false } = {}) {
    this.seats.delete(identity);
    if (!alive) this.pages.delete(identity);
    for (const page of witnesses) page.vault.handle({ type: "departed", identity, removed });
    this.stale = true;
  }

  /** Returns the pages to which a message is addressed. */
  addressees({ to }) {
    return to.length ? to.flatMap((identity) => this.pages.get(identity) ?? []) : this.pages.values();
  }

  #send(sender, { payload, to }) {
    const message = { from: sender.identity, payload, to, sender }, { processor, up, messages } = sender.queues;
    this.log.push(message);
    const atNode = up.pass(Math.max(this.now, processor.freeAt), transmissionTime(message, sender.uplink));
    if (this.#realistic && messages.freeAt - atNode > 1000 * (MESSAGE_BURST - 1) / MESSAGE_RATE) return;
    messages.pass(atNode, 1000 / MESSAGE_RATE);
    for (const page of this.addressees(message)) {
      if (page !== sender) for (const delay of this.route(message, page)) this.deliver(page, message, atNode - this.now + delay);
    }
  }

  deliver(page, { from, payload }, delay = 0) {
    this.#flights.push({ at: this.now + delay, page, from, payload, queued: page.downlink === Infinity });
  }

  /** Advances the time, and calls afterTick at each step. A message takes at least one. */
  async run(ms, afterTick) {
    for (const end = this.now + ms; this.now < end;) {
      this.now += TICK;
      if (this.stale) for (const page of this.pages.values()) if (page.connected) this.inform(page);
      this.stale = false;
      const flights = this.#flights;
      this.#flights = [];
      for (const flight of flights) {
        if (flight.at <= this.now && !flight.queued) {
          const { queues, downlink } = flight.page;
          flight.at = queues.down.pass(flight.at, transmissionTime(flight, downlink));
          flight.queued = true;
        }
        if (flight.at > this.now) this.#flights.push(flight);
        else if (flight.page.connected) flight.page.vault.handle({ type: "keys", ...flight });
      }
      for (const page of this.pages.values()) if (page.queues.processor.freeAt <= this.now) await page.vault.step();
      await afterTick?.();
    }
  }
}

/** Returns the epoch with which a page encrypts now. */
export const sending = (page) => page.vault.cipher.keyring.sending(page.now());

/** Returns the identities in that epoch's list, sorted. */
export const listed = (page) => sending(page)?.members.map(({ identity }) => identity).sort();

/** Returns the KeyMessage of an entry of the log. */
export const messageOf = ({ payload }) => decodeKeyMessage(decodeKeyEnvelope(payload).body);

/** Reports whether a listener accepts the key with which a speaker encrypts now. */
export function hears(listener, speaker) {
  const { tag, key } = sending(speaker) ?? {};
  return listener.vault.cipher.keyring.receiving(tag, MEDIA_RETENTION, listener.now())
    .some((epoch) => view(epoch.key).equals(key));
}

/** Returns the ms until a condition holds, or the limit. */
export async function timeUntil(world, condition, limit = 60_000) {
  const start = world.now;
  while (!condition() && world.now - start < limit) await world.run(TICK);
  return world.now - start;
}
