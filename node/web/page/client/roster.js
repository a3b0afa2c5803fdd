// @ts-check
// The participants of the room. The node sends a list after the join, and then updates.
import { LinkQuality, ParticipantState, Reason } from "./messages.js";
import { NOBODY, participantOf } from "./participant.js";

/** @import { ConnectionQualityInfo, ParticipantInfo, SpeakerInfo } from "./messages.js" */
/** @import { Participant, Quality } from "./participant.js" */

/** @typedef {{identity: string, removed: boolean}} Departure removed by a host, also to the waiting room */

/** @type {Record<number, Quality>} */
const QUALITIES = {
  [LinkQuality.POOR]: "poor", [LinkQuality.LOST]: "poor", [LinkQuality.GOOD]: "fair", [LinkQuality.EXCELLENT]: "good",
};

export class Roster {
  /** @type {ReadonlyMap<string, Participant>} by identity, the user first. Each change replaces the map. */
  participants = new Map();
  /** In a crowd, participants lacks those who only listen. */
  short = false;
  /** As the node counts them. */
  total = 0;
  #me = "";
  #encrypted;

  /** @param {boolean} [encrypted] as for participantOf */
  constructor(encrypted = false) { this.#encrypted = encrypted; }

  get self() { return this.participants.get(this.#me) ?? NOBODY; }

  get count() { return Math.max(this.participants.size, this.short ? this.total : 0); }

  /**
   * @param {ParticipantInfo} me
   * @param {ParticipantInfo[]} others
   */
  reset(me, others) {
    const before = this.participants;
    this.#me = me.identity;
    this.participants = new Map([me, ...others].map((info) =>
      [info.identity, participantOf(info, before.get(info.identity), this.#encrypted)]));
  }

  /**
   * @param {ParticipantInfo[]} infos
   * @returns {{joined: Participant[], left: Participant[], departures: Departure[]}} left lacks those who have moved
   */
  update(infos) {
    const participants = this.participants = new Map(this.participants), joined = [], left = [], departures = [];
    for (const info of infos) {
      const known = info.identity ? participants.get(info.identity) : this.#bySid(info.sid);
      if (info.state === ParticipantState.DISCONNECTED) {
        // After a resume, the sid can be that of a later session which this page has missed.
        const current = known && (known.sid === info.sid || info.joinedAtMs > known.joinedAtMs);
        const removed = info.disconnectReason === Reason.PARTICIPANT_REMOVED;
        if (current || !known) departures.push({ identity: known?.identity ?? info.identity, removed });
        if (!current || known.identity === this.#me) continue;
        participants.delete(known.identity);
        if (info.disconnectReason !== Reason.MIGRATION) left.push(known); // or else they are in another room
      } else if (known?.sid !== info.sid || info.version >= known.version) {
        const participant = participantOf(info, known, this.#encrypted);
        participants.set(info.identity, participant);
        if (!known) joined.push(participant);
      }
    }
    return { joined, left, departures };
  }

  /** @param {string[]} identities */
  remove(identities) {
    this.participants = new Map([...this.participants].filter(([identity]) => !identities.includes(identity)));
  }

  /** @param {SpeakerInfo[]} speakers */
  speakers(speakers) {
    this.#amend(new Map(speakers.map(({ sid, active, level }) =>
      [sid, { speaking: active && level > 0, level: active ? level : 0 }])));
  }

  /** @param {ConnectionQualityInfo[]} updates */
  qualities(updates) {
    this.#amend(new Map(updates.map(({ participantSid, quality }) =>
      [participantSid, { quality: QUALITIES[quality] ?? "", lost: quality === LinkQuality.LOST }])));
  }

  /** @param {Map<string, Partial<Participant>>} changes by sid */
  #amend(changes) {
    const participants = new Map(this.participants);
    for (const participant of participants.values()) {
      const change = changes.get(participant.sid);
      if (change) participants.set(participant.identity, { ...participant, ...change });
    }
    this.participants = participants;
  }

  /** @param {string} sid */
  #bySid(sid) { return [...this.participants.values()].find((participant) => participant.sid === sid); }

  others() { return [...this.participants.values()].filter(({ identity }) => identity !== this.#me); }

  remoteTracks() { return this.others().flatMap(({ tracks }) => tracks); }
}
