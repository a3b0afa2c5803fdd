// What the benchmark runs in the viewer's page. The functions are serialised, so each must be self-contained.

/** @returns {{width: number, height: number}} */
export function gridSize() {
  const { width, height } = document.getElementById("grid").getBoundingClientRect();
  return { width, height };
}

/**
 * Sets the size of the sender's video.
 * @param {object} client
 * @param {{width: number, height: number}} size
 */
export function resize(client, size) {
  client.resize("sender", "camera", size);
}

/**
 * Keeps the luma of the frame on screen at regular intervals.
 * @param {object} client
 * @param {number} count
 * @param {number} intervalMs
 */
export async function sampleFrames(client, count, intervalMs) {
  for (client.frames = []; client.frames.length < count;) {
    await new Promise((resolve) => setTimeout(resolve, intervalMs));
    const frame = new VideoFrame(client.remote("sender", "camera").element), { width, height } = frame.visibleRect;
    if (!["I420", "NV12"].includes(frame.format)) throw new Error(`a frame has the format ${frame.format}`);
    const planes = new Uint8Array(frame.allocationSize());
    await frame.copyTo(planes);
    frame.close();
    client.frames.push({ width, height, luma: planes.subarray(0, width * height) });
  }
}

/**
 * @param {object} client
 * @returns {{width: number, height: number, luma: string}[]} in base64
 */
export function sampledFrames(client) {
  return client.frames.map((frame) => ({ ...frame, luma: frame.luma.toBase64() }));
}
