// How long picture and sound were missing, from counters that grow while media arrives.

export class Outage {
  // kinds are the kinds of media that arrived before.
  constructor(kinds, now) {
    this.kinds = new Map(kinds.map((kind) => [kind, { count: NaN, at: now }]));
    this.longest = 0;
  }

  // see notes the counter of each kind at a time in ms. Counters can begin again at 0.
  see(counts, now) {
    for (const [kind, seen] of this.kinds) {
      if (!counts[kind] || counts[kind] === seen.count) continue;
      if (!Number.isNaN(seen.count)) this.longest = Math.max(this.longest, now - seen.at);
      Object.assign(seen, { count: counts[kind], at: now });
    }
  }

  // since returns whether all kinds have arrived after a time.
  since(time) { return [...this.kinds.values()].every(({ at }) => at > time); }
}

// arrived sums up a WebRTC report: pictures decoded and packets of sound.
export function arrived(report) {
  const counts = { video: 0, audio: 0 };
  for (const r of report.values()) {
    if (r.type === "inbound-rtp") counts[r.kind] += (r.kind === "video" ? r.framesDecoded : r.packetsReceived) || 0;
  }
  return counts;
}
