// The participants. The node sends a list after the join, and then updates.
import { Kind, ParticipantState, Reason, TrackType, Source, LinkQuality } from "./messages.js";
import { raisedAt } from "../floor.js";

const qualityNames = { [LinkQuality.POOR]: "poor", [LinkQuality.LOST]: "poor", [LinkQuality.GOOD]: "fair", [LinkQuality.EXCELLENT]: "good" };

export class Roster {
  constructor() {
    this.people = new Map(); // by identity; sids change when somebody rejoins
    this.me = null;
    this.short = false; // in a crowd, people lacks those who only listen
    this.total = 0; // as the node counts them
  }

  get count() { return Math.max(this.people.size, this.short ? this.total : 0); }

  // reset sets the list after a join. The caller must redraw everything.
  reset(me, others) {
    const was = this.people;
    this.people = new Map();
    this.me = me.identity;
    for (const info of [me, ...others]) this.people.set(info.identity, person(info, was.get(info.identity)));
  }

  // update applies changes and returns who joined and who left.
  update(infos) {
    const joined = [], left = [];
    for (const info of infos) {
      const known = info.identity ? this.people.get(info.identity) : this.bySid(info.sid);
      if (info.state === ParticipantState.DISCONNECTED) {
        // After a resume, the sid can be that of a later session which this page has missed.
        if (known && (known.sid === info.sid || info.joinedAtMs > known.joinedAtMs) && known.identity !== this.me) {
          this.people.delete(known.identity);
          if (info.disconnectReason !== Reason.MIGRATION) left.push(known); // or else they are in another room
        }
        continue;
      }
      if (known && known.sid === info.sid && info.version < known.version) continue;
      const now = person(info, known);
      this.people.set(info.identity, now);
      if (!known) joined.push(now);
    }
    return { joined, left };
  }

  speakers(list) {
    for (const s of list) {
      const p = this.bySid(s.sid);
      if (!p) continue;
      p.speaking = s.active && s.level > 0;
      p.level = p.speaking ? s.level : 0;
    }
  }

  qualities(list) {
    for (const q of list) {
      const p = this.bySid(q.participantSid);
      if (p) Object.assign(p, { quality: qualityNames[q.quality] || "", lost: q.quality === LinkQuality.LOST });
    }
  }

  bySid(sid) {
    for (const p of this.people.values()) if (p.sid === sid) return p;
    return undefined;
  }

  remoteTracks() { return [...this.people.values()].flatMap((p) => (p.identity === this.me ? [] : [...p.tracks.values()])); }

  list() {
    const all = [...this.people.values()];
    return [...all.filter((p) => p.identity === this.me), ...all.filter((p) => p.identity !== this.me)];
  }
}

function person(info, known) {
  const tracks = new Map();
  for (const t of info.tracks) tracks.set(t.sid, t);
  return {
    sid: info.sid, identity: info.identity, version: info.version, joinedAtMs: info.joinedAtMs,
    name: info.name || info.identity, attributes: info.attributes, ...standing(info),
    region: info.region, node: info.node,
    permission: info.permission, tracks, hand: raisedAt(info.attributes),
    speaking: Boolean(known && known.speaking), level: known ? known.level : 0,
    quality: known ? known.quality : "", // as the node says; "" when it does not
    lost: Boolean(known && known.lost && known.node === info.node),
  };
}

// standing reads the role that the token's issuer gave a participant. One that can edit its own attributes could claim
// any role, and so has none.
function standing({ name, identity, kind, attributes, permission }) {
  const trusted = permission && !permission.canUpdateMetadata ? attributes : {};
  const role = trusted["maille.role"], guest = trusted["maille.guest"] === "true";
  return {
    role: role === "host" || role === "cohost" ? role : "", guest, phone: kind === Kind.SIP, external: trusted["maille.affiliation"] === "external",
    interpreter: trusted["maille.interpreter"] === "true",
    shortName: (guest && trusted["maille.name"]) || name || identity,
  };
}

// mayPublish returns whether a participant may publish a source. An empty list allows all sources.
export function mayPublish(p, source) {
  if (!p?.permission) return true;
  const { canPublish, canPublishSources } = p.permission;
  return canPublish && (!canPublishSources.length || canPublishSources.includes(source));
}

// track returns a person's track from a source, or undefined.
export function track(p, source) {
  for (const t of p.tracks.values()) if (t.source === source) return t;
  return undefined;
}

// microphoneOff is true when nobody can hear the person.
export function microphoneOff(p) {
  const mic = track(p, Source.MICROPHONE);
  return !mic || mic.muted;
}

// pictures returns the tiles of a person: one for the camera, which also represents
// the person without a camera, and one for each shared screen.
export function pictures(p) {
  const camera = track(p, Source.CAMERA);
  const out = [{ key: p.identity, screen: false, sid: camera && !camera.muted ? camera.sid : "" }];
  for (const t of p.tracks.values()) {
    if (t.type === TrackType.VIDEO && t.source === Source.SCREEN_SHARE && !t.muted) {
      out.unshift({ key: `${p.identity}/${t.sid}`, screen: true, sid: t.sid, since: t.version?.unixMicro ?? 0 });
    }
  }
  return out;
}
