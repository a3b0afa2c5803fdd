// @ts-check
// Of the browser's tabs in one meeting, only one has the microphone and plays audio. Otherwise each would play the
// user's own voice, and everyone else twice. That tab holds a Web Lock, which passes on when it leaves or crashes.

/** @param {string} room */
const lockOf = (room) => `maille.audio.${room}`;

/**
 * Reports whether a tab of this browser is in a meeting.
 * @param {string} room
 */
export async function isOpenInTab(room) {
  const locks = await navigator.locks?.query().catch(() => undefined); // it fails if the browser blocks storage
  return Boolean(locks?.held?.some(({ name }) => name === lockOf(room)));
}

export class AudioTab {
  /** Whether another tab has the audio. */
  elsewhere = false;
  #name;
  #changed;
  #ended;
  #turn = new AbortController();

  /**
   * @param {string} room
   * @param {() => void} changed
   * @param {AbortSignal} signal aborts when the call ends
   */
  constructor(room, changed, signal) {
    this.#name = lockOf(room);
    this.#changed = changed;
    this.#ended = signal;
    signal.addEventListener("abort", () => this.#turn.abort());
  }

  /** Moves the audio to this tab. */
  take() {
    this.#set(false);
    this.#request(true);
  }

  /** Leaves the audio to another tab, and does not wait for it. */
  release() {
    this.#turn.abort();
    this.#set(false);
  }

  /** @param {boolean} steal otherwise this tab waits until the other has left */
  #request(steal) {
    this.#turn.abort();
    if (this.#ended.aborted) return;
    const { signal } = this.#turn = new AbortController();
    const hold = async () => {
      if (signal.aborted) return;
      this.#set(false);
      await new Promise((resolve) => { signal.addEventListener("abort", resolve); });
    };
    navigator.locks?.request(this.#name, steal ? { steal } : { signal }, hold).catch((err) => {
      if (signal.aborted || err.name !== "AbortError") return;
      this.#set(true);
      this.#request(false);
    });
  }

  /** @param {boolean} elsewhere */
  #set(elsewhere) {
    if (elsewhere === this.elsewhere) return;
    this.elsewhere = elsewhere;
    this.#changed();
  }
}
