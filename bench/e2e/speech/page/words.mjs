// These functions run in the meeting page.

/**
 * Notes in window.shownWords when each word first lies within the subtitle box.
 * @returns {void}
 */
export function watchSubtitles() {
  const POLL_MS = 50, box = document.getElementById("subtitles-lines"), seenUntil = new WeakMap();
  window.shownWords = [];
  document.getElementById("subtitles-toggle").click();
  setInterval(() => {
    const { top, bottom } = box.getBoundingClientRect(), range = new Range();
    for (const body of box.querySelectorAll(".body")) {
      for (const { 0: word, index } of body.textContent.matchAll(/\S+/g)) {
        if (index <= seenUntil.get(body)) continue;
        range.setStart(body.firstChild, index);
        range.setEnd(body.firstChild, index + word.length);
        const { y, height } = range.getBoundingClientRect();
        if (y + height / 2 <= top || y + height / 2 >= bottom) continue;
        seenUntil.set(body, index);
        window.shownWords.push({ word, at: Date.now() });
      }
    }
  }, POLL_MS);
}

/**
 * Turns the microphone on, which makes Chromium play its file from the start.
 * @param {{microphone: (on: boolean) => void}} client
 * @returns {Promise<number>} that time, in Unix ms
 */
export function startSpeaking(client) {
  const capture = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
  return new Promise((resolve) => {
    navigator.mediaDevices.getUserMedia = (constraints) => capture(constraints).finally(() => resolve(Date.now()));
    client.microphone(true);
  });
}

/**
 * Notes in window.lags by how many ms the microphone has fallen behind the clock. Chromium's file capture pauses
 * whenever it misses its timer. Firefox does not report the captured duration, and PulseAudio catches up.
 * @param {{sender: (input: string) => RTCRtpSender | undefined}} client
 * @returns {void}
 */
export function watchLag(client) {
  const POLL_MS = 2000;
  let origin;
  window.lags = [];
  setInterval(async () => {
    const rows = [...(await client.sender("microphone")?.getStats())?.values() ?? []];
    const source = rows.find((row) => row.type === "media-source" && row.totalSamplesDuration > 0);
    if (!source) return;
    const start = source.timestamp - 1000 * source.totalSamplesDuration;
    origin ??= start;
    window.lags.push({ at: Date.now(), lag: start - origin });
  }, POLL_MS);
}
