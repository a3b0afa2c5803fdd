/**
 * Replaces the screen with a dense document that scrolls for two seconds and rests for two. The function is serialised,
 * so it must be self-contained. Firefox encodes a canvas like a camera, so there the document covers the window, and
 * the real screen is captured.
 */
export function shareDocument() {
  const [WIDTH, HEIGHT, LINE_HEIGHT, LINES, FRAME_MS, CYCLE_MS] = [1280, 720, 24, 200, 200, 4000];
  const WORDS = "budget council road school library tender report annual public service region office water housing vote draft".split(" ");
  const FONT = '18px "Liberation Sans"'; // has Arial's shapes; OCR finds more words in a wider default font
  let state = 1;
  const next = () => (state = (state * 16807) % 2147483647);
  const lines = Array.from({ length: LINES }, () => Array.from({ length: 16 }, (_, i) => (i % 4 ? WORDS[next() % WORDS.length] : next() % 100000)).join(" "));
  const captureScreen = navigator.mediaDevices.getDisplayMedia.bind(navigator.mediaDevices);
  navigator.mediaDevices.getDisplayMedia = async (options) => {
    const canvas = Object.assign(document.createElement("canvas"), { width: WIDTH, height: HEIGHT }), g = canvas.getContext("2d", { alpha: false });
    let top = 0;
    setInterval(() => {
      if (Date.now() % CYCLE_MS < CYCLE_MS / 2) top = (top + 100) % (LINES * LINE_HEIGHT - HEIGHT);
      else window.restingText = lines.slice(Math.ceil(top / LINE_HEIGHT), (top + HEIGHT / 4) / LINE_HEIGHT).join(" ");
      Object.assign(g, { fillStyle: "white", font: FONT, textBaseline: "top" }).fillRect(0, 0, WIDTH, HEIGHT);
      g.fillStyle = "#111";
      lines.forEach((line, i) => Math.abs(i * LINE_HEIGHT - top - HEIGHT / 2) < HEIGHT && g.fillText(line, 60, i * LINE_HEIGHT - top));
    }, FRAME_MS);
    if (!navigator.userAgent.includes("Firefox/")) return canvas.captureStream();
    Object.assign(document.body.appendChild(canvas).style, { position: "fixed", inset: 0, zIndex: 100 });
    return captureScreen(options);
  };
}

/**
 * Resolves, just before the document scrolls again, with the frame on the stage as a PNG file in base64.
 * @returns {Promise<string>}
 */
export async function restingFrame() {
  await new Promise((resolve) => setTimeout(resolve, 4000 - (Date.now() + 100) % 4000));
  const video = document.querySelector(".big video");
  const canvas = Object.assign(document.createElement("canvas"), { width: video.videoWidth, height: video.videoHeight });
  canvas.getContext("2d").drawImage(video, 0, 0);
  return canvas.toDataURL().split(",")[1];
}
