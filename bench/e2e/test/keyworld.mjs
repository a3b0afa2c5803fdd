// A room of pages that run the real vault on symbolic cryptography, in virtual time, behind a server that can
// misbehave. A signature or a wrap is a handle into the world's tables, so nobody can forge or open one, and the tests
// can tell exactly who could know a key.
import { decodeKeyEnvelope, decodeKeyMessage } from "../../../node/web/page/client/messages.js";
import { CLASSICAL, HYBRID } from "../../../node/web/page/client/encryption/kem.js";
import { Vault } from "../../../node/web/page/client/encryption/vault.js";

/** In ms. */
export const TICK = 100;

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
  #terms = [];
  #flights = [];

  constructor(seed) { this.random = generator(seed); }

  #handle(term) {
    const bytes = Buffer.alloc(4);
    bytes.writeUInt32BE(this.#terms.push(term) - 1);
    return new Uint8Array(bytes);
  }

  #term(bytes) { return bytes.length === 4 ? this.#terms[view(bytes).readUInt32BE()] : undefined; }

  /** Returns the Primitives of a new page. */
  primitives(hybrid = true) {
    const owner = {}, signer = this.#handle({ owner }), kems = hybrid ? [HYBRID, CLASSICAL] : [CLASSICAL];
    owner.signer = hex(signer);
    const channel = (secret) => ({
      wrap: async (epoch, key) => {
        if ((secret.wrapped[epoch] ??= hex(key)) !== hex(key)) throw new Error("a wrapping key has encrypted two keys");
        this.recipients.set(hex(key), (this.recipients.get(hex(key)) ?? new Set()).add(secret.recipient.signer));
        return this.#handle({ secret, epoch, key });
      },
      unwrap: async (epoch, wrapped) => {
        const term = this.#term(wrapped);
        if (term?.secret !== secret || term.epoch !== epoch) throw new Error("not authentic");
        return term.key;
      },
    });
    return {
      signer, publicKeys: new Map(kems.map((kem) => [kem, this.#handle({ kem, recipient: owner })])),
      random: (size) => Uint8Array.from({ length: size }, () => this.random() * 256),
      sign: async (data) => this.#handle({ by: owner, data }),
      verify: async (key, signature, data) => {
        const { by, data: signed } = this.#term(signature) ?? {};
        return Boolean(by) && by === this.#term(key)?.owner && view(signed).equals(data);
      },
      encapsulate: async (kem, publicKey, info) => {
        const { recipient, kem: actual } = this.#term(publicKey) ?? {}, secret = { recipient, kem, info, wrapped: {} };
        if (actual !== kem || !recipient) throw new Error("not a public key");
        return { encapsulation: this.#handle({ encapsulated: secret }), channel: channel(secret) };
      },
      decapsulate: async (kem, encapsulation, info) => {
        const secret = this.#term(encapsulation)?.encapsulated;
        const matches = secret?.recipient === owner && secret.kem === kem && view(secret.info).equals(info);
        return channel(matches ? secret : {});
      },
    };
  }

  /** Starts a page with new keys. Each has its own clock. */
  join(identity, { hybrid, keys = this.primitives(hybrid), room = "main" } = {}) {
    const offset = Math.floor(this.random() * 1e6), self = { identity, name: identity.toUpperCase() };
    const page = { identity, self, keys, room, connected: true, reports: [], now: () => this.now + offset };
    page.vault = new Vault({
      meeting: "meeting", keys, now: page.now,
      report: (report) => {
        if (report.type === "keys") this.#send(page, report);
        else if (report.type === "status") page.status = report.status;
        else page.reports.push(report);
      },
    });
    this.pages.set(identity, page);
    this.seats.set(identity, { ...self, joinedAtMs: this.now });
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

  #send(sender, { payload, to }) {
    const message = { from: sender.identity, payload, to };
    this.log.push(message);
    for (const page of to.length ? to.flatMap((identity) => this.pages.get(identity) ?? []) : this.pages.values()) {
      if (page !== sender) for (const delay of this.route(message, page)) this.deliver(page, message, delay);
    }
  }

  deliver(page, { from, payload }, delay = 0) { this.#flights.push({ at: this.now + delay, page, from, payload }); }

  /** Advances the time, and calls afterTick at each step. A message takes at least one. */
  async run(ms, afterTick) {
    for (const end = this.now + ms; this.now < end;) {
      this.now += TICK;
      if (this.stale) for (const page of this.pages.values()) if (page.connected) this.inform(page);
      this.stale = false;
      const flights = this.#flights;
      this.#flights = [];
      for (const flight of flights) {
        if (flight.at > this.now) this.#flights.push(flight);
        else if (flight.page.connected) flight.page.vault.handle({ type: "keys", ...flight });
      }
      for (const page of this.pages.values()) await page.vault.step();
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
