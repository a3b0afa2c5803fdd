// @ts-check
// The key holder's side of the key agreement: it keeps the list of members, and gives them a new key at each change.
import { Applications } from "./applications.js";
import { EMPTY, equal } from "./bytes.js";
import { KEY_SIZE, TAG_COUNT } from "./keyring.js";
import { MEMBER_LIMIT, applyChanges, isNamed, keyOf, listedName } from "./members.js";
import { Uplink } from "./uplink.js";
import { channelInfo } from "./wire.js";

/** @import { KeyMessage, KeyMessageInit } from "../messages.js" */
/** @import { Party } from "./agreement.js" */
/** @import { Application } from "./applications.js" */
/** @import { Member } from "./members.js" */

/** In ms, for which an epoch may encrypt after the key holder has last confirmed it. */
export const LEASE_TIME = 30_000;
/** In ms. */
const HEARTBEAT_INTERVAL = 1000, ROTATION_INTERVAL = 300_000;
/** In ms: the minimum between two epochs after removals, two answers to those who seek, and two rounds of welcomes. */
const URGENT_INTERVAL = 100, ANSWER_INTERVAL = 200, ROUND_INTERVAL = 250;
/** In ms for each member: the minimum between two epochs after departures, because each sends a wrap per member. */
const INTERVAL_PER_MEMBER = 5;
/** In ms, for which a member stays listed whom the roster lacks without a reason, as it can after a failover. */
const ABSENCE_TIMEOUT = 15_000;
/** In ms after a rival's stamp, in which the members' farewells arrive if they have gone over to it. */
const CONTEST_TIME = 1000;
/** A hybrid encapsulation takes 1,120 bytes, and each receiver of a welcome downloads all of it. */
const WELCOME_LIMIT = 8;
/** In bytes. An epoch behind less of a backlog reaches the others within the delay of a switch. */
const SHORT_BACKLOG = 3000;
/** In bytes. */
const TERM_SIZE = 16;

export class Term {
  /** Nobody has chosen this page as their key holder yet. */
  lonely = true;
  /** @type {import("./keyring.js").Epoch | undefined} */
  #epoch;
  /** @type {Map<string, import("./primitives.js").Offer>} by key */
  #offers = new Map();
  /** @type {Map<string, number>} when each absent member is dropped, by identity */
  #deadlines = new Map();
  /** @type {Set<string>} identities */
  #seekers = new Set();
  /** @type {Set<string>} the keys of the members who follow another key holder */
  #deserters = new Set();
  /** @type {{epoch: import("./keyring.js").Epoch, serial: number, busy: boolean}[]} whose message is still queued */
  #queued = [];
  #uplink = new Uplink();
  #floor = 0;
  #frozen = 0;
  #contest = 0;
  #welcomes = 0;
  #busy = false;
  #challengedAt = Infinity;
  #rotatedAt = -Infinity;
  #servedAt = -Infinity;
  #answeredAt = -Infinity;
  #broadcastAt = -Infinity;
  #party;
  #applications;
  #self;

  /**
   * @param {Party} party
   * @param {number} now
   */
  constructor(party, now) {
    const { keys: { signer, publicKeys, random }, self: { identity, name } } = this.#party = party;
    this.id = random(TERM_SIZE);
    this.startedAt = now;
    this.#self = { signer, identity, name: listedName(name), kem: [...publicKeys.keys()][0] };
    this.#applications = new Applications(party);
  }

  get #members() { return this.#epoch?.members ?? []; }

  /** Most members have given up on this page, as when its uplink is too slow for the task. */
  get deserted() { return 2 * this.#deserters.size > Math.max(this.#offers.size, 1); }

  /** @param {string} identity of a participant who needs a heartbeat now */
  sought(identity) {
    if (this.#seekers.size < MEMBER_LIMIT) this.#seekers.add(identity);
  }

  /** @param {number} now when another page has acted as the key holder */
  challenged(now) { this.#challengedAt = Math.min(this.#challengedAt, now); }

  /** @param {string} identity */
  departed(identity) {
    if (this.#members.some((member) => member.identity === identity)) this.#deadlines.set(identity, -Infinity);
  }

  /** @param {boolean} on makes the security code stay that of the current list, on every page */
  freeze(on) {
    this.#frozen = (on && this.#epoch?.number) || 0;
    this.#party.keyring.frozen = this.#frozen ? this.#members : undefined;
    this.#broadcastAt = -Infinity;
  }

  /**
   * @param {Uint8Array} signer
   * @param {KeyMessage} message with a valid signature. A hello is from the identity that it names.
   * @param {number} now
   */
  receive(signer, { hello, receipt, farewell }, now) {
    const { keys, self } = this.#party, key = keyOf({ signer }), listed = this.#offers.has(key);
    if (listed && receipt && equal(receipt.term, this.id)) {
      this.#uplink.acknowledge(receipt.serial, now);
      this.#deserters.delete(key);
    }
    if (listed && farewell && equal(farewell.term, this.id)) this.#deserters.add(key);
    const addressed = hello && equal(hello.holder, keys.signer) && equal(hello.term, this.id);
    if (!hello || !(addressed || (hello.term.length === 0 && !listed))) return;
    this.#deserters.delete(key);
    this.lonely &&= !addressed;
    const other = hello.identity !== self.identity && !equal(signer, keys.signer);
    if (other && keys.publicKeys.has(hello.kem)) this.#applications.add(signer, hello, now);
  }

  /** @param {number} now */
  async tick(now) {
    this.#noteAbsences(now);
    this.#applications.expire(now);
    const elapsed = now - this.#rotatedAt, interval = INTERVAL_PER_MEMBER * this.#members.length;
    const left = elapsed >= interval && [...this.#deadlines.values()].some((deadline) => deadline <= now);
    if (this.#blocked ? elapsed >= URGENT_INTERVAL : elapsed >= ROTATION_INTERVAL) await this.#serve([], true, now);
    if (now - this.#servedAt >= ROUND_INTERVAL) await this.#round(left, now);
    if (now - this.#challengedAt >= CONTEST_TIME) {
      this.#contest++;
      this.#challengedAt = Infinity;
      this.#broadcastAt = -Infinity;
    }
    if (now - this.#broadcastAt >= HEARTBEAT_INTERVAL) await this.#broadcast({}, now);
    if (now - this.#answeredAt >= ANSWER_INTERVAL) await this.#answer(now);
    this.#scheduleSwitches(now);
  }

  /**
   * This page has each key first, and must not encrypt with it before the others have it.
   * @param {number} now
   */
  #scheduleSwitches(now) {
    const { keyring, seats } = this.#party, queued = this.#queued;
    while (queued.length > 0 && this.#uplink.backlog(now, queued[0].serial) === 0) {
      const [{ epoch, busy }] = queued.splice(0, 1);
      keyring.schedule(epoch, seats, busy, now);
    }
    if (this.#epoch && queued.length === 0) keyring.schedule(this.#epoch, seats, this.#busy, now);
  }

  get #blocked() { return (this.#epoch?.blockedAt ?? Infinity) < Infinity; }

  /** @param {number} now */
  #noteAbsences(now) {
    for (const { identity } of this.#members.slice(1)) {
      const deadline = this.#deadlines.get(identity);
      if (!this.#party.seats.has(identity)) this.#deadlines.set(identity, deadline ?? now + ABSENCE_TIMEOUT);
      else if (deadline !== -Infinity) this.#deadlines.delete(identity);
    }
  }

  /**
   * Sends a stamp to those who seek the key holder, or else to those who must wait for a host.
   * @param {number} now
   */
  async #answer(now) {
    const refused = this.#seekers.size ? [] : this.#applications.with("waiting").filter((other) => !other.refused);
    const to = [...this.#seekers, ...refused.map(({ member }) => member.identity)];
    if (to.length === 0) return;
    this.#seekers.clear();
    this.#answeredAt = now;
    for (const application of refused) {
      application.refused = true;
      this.#party.noteApplicant(application.member);
      // After a reload, the earlier key must not pass for a host who could decide.
      if (!this.#isListed(application.member)) this.departed(application.member.identity);
    }
    await this.#party.send({ stamp: { ...this.#stamp(now), refused: refused.length > 0 } }, to);
  }

  /**
   * Answers as many hellos as the uplink has room for.
   * @param {boolean} left a member has left
   * @param {number} now
   */
  async #round(left, now) {
    const ready = this.#applications.with("permitted");
    if (ready.length === 0) this.#busy = false;
    for (let due = left; (due || ready.length > 0) && this.#uplink.hasRoom(now); due = false) {
      const batch = ready.splice(0, WELCOME_LIMIT);
      this.#servedAt = now;
      this.#busy = ready.length > 0;
      const welcomed = await this.#serve(batch, due, now);
      await this.#sendList([...welcomed, ...ready].filter(({ hasList }) => !hasList), now);
    }
  }

  /**
   * Starts an epoch if one is needed, and welcomes the senders of some hellos. The welcome goes first, so that they have
   * the key before anyone encrypts with it.
   * @param {Application[]} batch
   * @param {boolean} rotate the key must be independent of the last one
   * @param {number} now
   * @returns {Promise<Application[]>} those who are in the list
   */
  async #serve(batch, rotate, now) {
    const { access } = this.#party, members = this.#members;
    // A member can know of a removal that this page has missed. Nobody who is absent is then given time to return.
    const reported = batch.some(({ member, hello }) =>
      hello.blockedEpoch === this.#epoch?.number && this.#isListed(member));
    const urgent = this.#blocked || reported, cutoff = urgent ? Number.MAX_VALUE : rotate ? now : -Number.MAX_VALUE;
    const dropped = members.filter((member) =>
      !access.permits(member) || (this.#deadlines.get(member.identity) ?? Infinity) <= cutoff);
    const newcomers = batch.filter(({ member }) => !this.#isListed(member) || dropped.some(isReplacedBy(member)));
    const gone = new Set([...dropped, ...newcomers.flatMap(({ member }) => members.filter(isReplacedBy(member)))]);
    for (const member of gone) this.#forget(member);
    for (const application of batch) this.#applications.remove(application);
    const added = await this.#enrol(newcomers.slice(0, MEMBER_LIMIT - members.length + gone.size));
    const changes = {
      removed: members.flatMap((member, position) => (gone.has(member) ? [position] : [])),
      added: this.#epoch ? added : [this.#self],
    };
    const independent = rotate || urgent || gone.size > 0, changed = independent || added.length > 0;
    const removal = this.#blocked || (reported && dropped.length > 0);
    const wraps = changed ? await this.#startEpoch(changes, independent, removal, now) : [];
    const welcomed = batch.filter(({ member }) => this.#isListed(member));
    if (welcomed.length > 0) await this.#welcome(welcomed, now);
    if (changed) await this.#announce({ ...changes, wraps }, now);
    return welcomed;
  }

  /**
   * @param {import("../messages.js").KeyEpoch} change
   * @param {number} now
   */
  async #announce(change, now) {
    const epoch = this.#epoch, serial = this.#uplink.backlog(now) > SHORT_BACKLOG ? this.#welcomes : -1;
    if (epoch) this.#queued.push({ epoch, serial, busy: this.#busy });
    this.#uplink.sent(this.#welcomes, await this.#broadcast({ epoch: change }, now), now);
  }

  /** @param {Member} member */
  #isListed(member) { return this.#members.some((other) => isNamed(other, member) && keyOf(other) === keyOf(member)); }

  /** @param {Member} member */
  #forget(member) {
    this.#offers.delete(keyOf(member));
    this.#deserters.delete(keyOf(member));
    this.#deadlines.delete(member.identity);
  }

  /**
   * @param {Application[]} applications
   * @returns {Promise<Member[]>} those with a valid public key, and a signer of their own
   */
  async #enrol(applications) {
    const { keys, context } = this.#party, added = [];
    for (const { member, hello: { kem, publicKey } } of applications) {
      const info = channelInfo(context, this.id, keys.signer, member.signer);
      const offer = await keys.encapsulate(kem, publicKey, info).catch(() => undefined);
      if (!offer || this.#offers.has(keyOf(member))) continue;
      this.#offers.set(keyOf(member), offer);
      added.push(member);
    }
    return added;
  }

  /**
   * @param {{removed: number[], added: Member[]}} changes
   * @param {boolean} independent or else the key is derived from the last one, whose members all stay
   * @param {boolean} removal the previous keys must not encrypt any more
   * @param {number} now
   * @returns {Promise<Uint8Array[]>} the wraps
   */
  async #startEpoch(changes, independent, removal, now) {
    const { keys, keyring } = this.#party, last = this.#epoch, [high, low] = keys.random(2);
    const members = applyChanges(this.#members, changes);
    if (!members) throw new Error("the key holder has made an invalid list");
    const number = (last?.number ?? 0) + 1, tag = ((last?.tag ?? 256 * high + low) + 1) % TAG_COUNT;
    const key = last && !independent ? await keys.derive(last.key) : keys.random(KEY_SIZE);
    const wraps = await Promise.all((independent ? members : []).map((member) =>
      this.#offers.get(keyOf(member))?.channel.wrap(number, key) ?? EMPTY));
    this.#epoch = keyring.add({ term: this.id, number, tag, key, members, position: 0 }, now);
    if (independent) this.#rotatedAt = now;
    if (removal) {
      this.#floor = number;
      keyring.blockBefore(this.id, number, now);
    }
    return wraps;
  }

  /**
   * @param {Application[]} applications of members
   * @param {number} now
   */
  async #welcome(applications, now) {
    const epoch = this.#epoch, admissions = [], serial = ++this.#welcomes;
    for (const application of applications) {
      const { member, hello, receivedAt } = application, key = keyOf(member), offer = this.#offers.get(key);
      admissions.push({
        position: this.#members.findIndex((other) => keyOf(other) === key), helloClock: hello.clock + now - receivedAt,
        encapsulation: offer?.encapsulation, wrap: epoch && await offer?.channel.wrap(epoch.number, epoch.key),
      });
    }
    await this.#sendTo(applications, { welcome: { admissions, serial } }, now);
  }

  /**
   * @param {Application[]} applications
   * @param {number} now
   */
  async #sendList(applications, now) {
    for (const application of applications) application.hasList = true;
    if (applications.length > 0) await this.#sendTo(applications, { list: { members: this.#members } }, now);
  }

  /**
   * @param {Application[]} applications
   * @param {KeyMessageInit} message
   * @param {number} now
   */
  async #sendTo(applications, message, now) {
    for (const application of applications) this.#applications.noteServed(application, now);
    const to = applications.map(({ member }) => member.identity);
    this.#uplink.sent(this.#welcomes, await this.#party.send({ ...message, stamp: this.#stamp(now) }, to), now);
  }

  /**
   * @param {KeyMessageInit} message
   * @param {number} now
   */
  #broadcast(message, now) {
    const { keyring, send } = this.#party;
    this.#broadcastAt = now;
    if (this.#epoch) keyring.confirm(this.#epoch, now + LEASE_TIME);
    return send({ ...message, stamp: this.#stamp(now) }, []);
  }

  /** @param {number} clock */
  #stamp(clock) {
    const { identity: holder, kem } = this.#self, { number: epoch, tag } = this.#epoch ?? {};
    return {
      holder, term: this.id, epoch, tag, floor: this.#floor, clock, kem, frozen: this.#frozen,
      locked: this.#party.access.locked, contest: this.#contest, busy: this.#busy,
    };
  }
}

/**
 * After a reload an identity has a new signer, and after a new admission a signer can have a new identity.
 * @param {Member} newcomer
 */
const isReplacedBy = (newcomer) => (/** @type {Member} */ member) =>
  member.identity === newcomer.identity || keyOf(member) === keyOf(newcomer);
