// @ts-check
// Plays the audio of parts of recordings.

/** One element plays all clips, so that a recording is not loaded again for each. */
export class ClipPlayer {
  #audio = new Audio();

  /** @type {import("../state/passageplayer.js").PlayClip} */
  play = ({ source, start, end }, signal) => new Promise((resolve, reject) => {
    const audio = this.#audio;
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

  /** Releases the recording. */
  close() {
    this.#audio.removeAttribute("src");
    this.#audio.load();
  }
}
