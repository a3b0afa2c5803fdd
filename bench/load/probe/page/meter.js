// @ts-check
// Sums Chromium's statistics of received streams over a measurement.

/** A stream carries speech in a sample in which this many packets were sent, about half of those in 250 ms. */
const SPEECH_PACKETS = 6;

/**
 * @typedef {Record<string, number>} Counters the numbers of an inbound-rtp entry of getStats
 * @typedef {{packets: number, samples: number, concealed: number}} AudioSample
 */

export class Meter {
  /** The fields of result.Probe. */
  totals = { watched_ms: 0, frames: 0, rows: 0, freezes: 0, frozen_ms: 0, speech_samples: 0, concealed_samples: 0 };
  /** @type {Map<string, Counters>} */
  #previous = new Map();
  /** @type {Map<string, AudioSample[]>} the last three of each stream */
  #audio = new Map();
  /** @type {Map<string, number>} for how many ms each video has had no frame */
  #stalls = new Map();

  /**
   * @param {string} id
   * @param {"audio" | "video" | "ignored"} kind
   * @param {Counters} now
   */
  add(id, kind, now) {
    const before = this.#previous.get(id) ?? now;
    this.#previous.set(id, now);
    /** @param {string} name */
    const growth = (name) => Math.max((now[name] ?? 0) - (before[name] ?? 0), 0);
    if (kind === "video") this.#addVideo(id, growth, now.frameHeight ?? 0);
    else if (kind === "audio") this.#addAudio(id, growth);
    else this.#stalls.delete(id);
  }

  /**
   * @param {string} id
   * @param {(name: string) => number} growth
   * @param {number} height
   */
  #addVideo(id, growth, height) {
    const { totals } = this, frames = growth("framesDecoded");
    totals.watched_ms += growth("timestamp");
    totals.frames += frames;
    totals.rows += frames * height;
    // Chromium counts an interruption of over 5 s as a pause.
    totals.freezes += growth("freezeCount") + growth("pauseCount");
    totals.frozen_ms += 1000 * (growth("totalFreezesDuration") + growth("totalPausesDuration"));
    this.#stalls.set(id, frames ? 0 : (this.#stalls.get(id) ?? 0) + growth("timestamp"));
  }

  /**
   * Counts a sample only between two with speech, because Chromium also conceals the pauses of a silent speaker.
   * @param {string} id
   * @param {(name: string) => number} growth
   */
  #addAudio(id, growth) {
    const recent = [...this.#audio.get(id) ?? [], {
      packets: growth("packetsReceived") + growth("packetsLost"),
      samples: growth("totalSamplesReceived"), concealed: growth("concealedSamples"),
    }].slice(-3);
    this.#audio.set(id, recent);
    if (recent.length < 3 || Math.min(recent[0].packets, recent[2].packets) < SPEECH_PACKETS) return;
    this.totals.speech_samples += recent[1].samples;
    this.totals.concealed_samples += recent[1].concealed;
  }

  /** Returns the totals with the freezes that have not ended, which Chromium has not counted yet. */
  finish() {
    const { totals } = this, open = [...this.#stalls.values()].filter((ms) => ms > 0);
    return {
      ...totals, freezes: totals.freezes + open.length, frozen_ms: open.reduce((a, b) => a + b, totals.frozen_ms),
    };
  }
}
