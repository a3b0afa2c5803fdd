// @ts-check
// Plays the audio of parts of recordings.

/** One element plays all clips, so that a recording is not loaded again for each. */
export class ClipPlayer {
  #audio = new Audio();
  #playback = new AbortController();

  /** @type {import("../state/passageplayer.js").Clips["play"]} */
  play({ source, start, end }) {
    this.stop();
    const audio = this.#audio, { signal } = this.#playback = new AbortController();
    return new Promise((resolve, reject) => {
      const finish = () => {
        audio.pause();
        resolve();
      };
      signal.addEventListener("abort", finish);
      audio.addEventListener("timeupdate", () => audio.currentTime >= end && finish(), { signal });
      audio.addEventListener("ended", finish, { signal });
      audio.addEventListener("error", () => reject(audio.error), { signal });
      if (audio.getAttribute("src") !== source || audio.error) audio.src = source;
      audio.currentTime = start;
      audio.play().catch(reject);
    });
  }

  stop() { this.#playback.abort(); }

  /** Releases the recording. */
  close() {
    this.stop();
    this.#audio.removeAttribute("src");
    this.#audio.load();
  }
}
