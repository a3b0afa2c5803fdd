/**
 * Runs in a lobby: the camera shows 20 frames a second with much motion, which use all the bitrate that they are given.
 * The function is serialised, so it must be self-contained.
 */
export function installBusyCamera() {
  const canvas = Object.assign(document.createElement("canvas"), { width: 320, height: 180 });
  const pen = canvas.getContext("2d");
  let frame = 0;
  setInterval(() => {
    frame++;
    for (let i = 0; i < 144; i++) {
      pen.fillStyle = `hsl(30 40% ${30 + (i * i * 7 + frame * i * 3) % 50}%)`;
      pen.fillRect(i % 16 * 20, Math.floor(i / 16) * 20, 20, 20);
    }
  }, 50);
  navigator.mediaDevices.getUserMedia = async () => {
    const stream = canvas.captureStream();
    stream.getTracks()[0].contentHint = "motion";
    return stream;
  };
}
