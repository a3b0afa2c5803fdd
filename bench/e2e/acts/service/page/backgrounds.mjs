// Functions that run in a page, each on its own.

/** Returns the colours near the corners of the other participant's video, in reading order, each as [r, g, b]. */
export function cornerColours() {
  const video = document.querySelector("#grid li:not(.own) video");
  const pen = new OffscreenCanvas(100, 100).getContext("2d");
  if (video) pen.drawImage(video, 0, 0, 100, 100);
  return [[3, 3], [96, 3], [3, 96], [96, 96]].map(([x, y]) => [...pen.getImageData(x, y, 1, 1).data.slice(0, 3)]);
}

/** Counts in window.outgoing how often a camera is opened, and the bytes that the page sends other than media. */
export function countOutgoing() {
  const counts = window.outgoing = { opened: 0, bytes: 0 };
  const sizeOf = (data) => data?.size ?? data?.byteLength ?? data?.length ?? (data ? Number.MAX_SAFE_INTEGER : 0);
  function watch(owner, method, count) {
    const original = owner[method];
    owner[method] = function (...args) {
      count(...args);
      return original.apply(this, args);
    };
  }
  watch(navigator.mediaDevices, "getUserMedia", () => counts.opened++);
  watch(window, "fetch", (url, options) => { counts.bytes += sizeOf(String(url)) + sizeOf(options?.body); });
  watch(navigator, "sendBeacon", (url, data) => { counts.bytes += sizeOf(url) + sizeOf(data); });
  for (const { prototype } of [WebSocket, RTCDataChannel, XMLHttpRequest]) {
    watch(prototype, "send", (data) => { counts.bytes += sizeOf(data); });
  }
}

/** Returns the size in bytes of the image that the browser has stored, or 0. */
export const storedSize = () => new Promise((resolve) => {
  indexedDB.open("maille").onsuccess = ({ target: { result: database } }) => {
    const request = database.transaction("files").objectStore("files").get("background");
    request.onsuccess = () => resolve(request.result?.byteLength ?? 0);
    database.close();
  };
});
