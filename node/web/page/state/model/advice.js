// @ts-check
// Decides from the connection's statistics when the user should act.

/** @typedef {"poorConnection" | "cpuLimited" | "microphoneSilent"} Advice the key of a text */

/** Consecutive samples, two seconds apart, before advice appears or disappears. */
const SAMPLE_LIMIT = 5;

export class Adviser {
  /** @type {Set<Advice>} */
  shown = new Set();
  /** @type {Set<Advice>} */
  #dismissed = new Set();
  /** @type {Map<Advice, number>} the consecutive samples that contradict what is shown */
  #streaks = new Map();

  /** @param {Record<Advice, boolean>} sample */
  observe(sample) {
    for (const [advice, applies] of /** @type {[Advice, boolean][]} */ (Object.entries(sample))) {
      const streak = applies === this.shown.has(advice) ? 0 : (this.#streaks.get(advice) ?? 0) + 1;
      this.#streaks.set(advice, streak % SAMPLE_LIMIT);
      if (streak === SAMPLE_LIMIT && !this.shown.delete(advice) && !this.#dismissed.has(advice)) this.shown.add(advice);
    }
  }

  /** Hides the current advice for the rest of the call. */
  dismiss() {
    for (const advice of this.shown) this.#dismissed.add(advice);
    this.shown.clear();
  }
}

/**
 * @param {Iterable<Record<string, any>>} report the publishing connection's statistics
 * @param {{id: string, muted: boolean} | null} microphone its track, if the user has unmuted it
 */
export function senderFaults(report, microphone) {
  const rows = [...report];
  return {
    cpuLimited: rows.some((row) => row.active && row.qualityLimitationReason === "cpu"),
    // A working microphone picks up some noise. Its track is muted if the system withholds the audio.
    microphoneSilent: microphone !== null && (microphone.muted || rows.some((row) => row.trackIdentifier === microphone.id && row.totalAudioEnergy === 0)),
  };
}
