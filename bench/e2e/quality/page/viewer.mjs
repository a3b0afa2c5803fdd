// What the benchmark runs in the viewer's page. The functions are serialised, so each must be self-contained.

/**
 * Gives the sender's video the size that the page's layout has for a number of participants.
 * @param {object} client
 * @param {number} participants
 * @returns {Promise<{width: number, height: number}>}
 */
export async function layOut(client, participants) {
  const { arrange, RATIO } = await import(`${location.origin}/assets/state/layout/stage.js`);
  const grid = document.getElementById("grid").getBoundingClientRect();
  // In a call of two, the other participant fills the stage.
  const { width } = arrange(participants === 2 ? 1 : participants, grid.width, grid.height, false).tile;
  const height = Math.round(width / RATIO);
  Object.assign(client.remote("sender", "camera").element.style, { width: `${width}px`, height: `${height}px` });
  client.session.on.change();
  return { width, height };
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
