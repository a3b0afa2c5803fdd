/** Runs in a page before its scripts: the camera shows a drawn person who breathes, and the microphone is silent unless it speaks. */
export function drawn({ wall, shelf, shirt, skin, hair, long, speaks }) {
  const canvas = Object.assign(document.createElement("canvas"), { width: 640, height: 360 });
  const g = canvas.getContext("2d");
  const shape = (colour, draw) => {
    g.fillStyle = colour;
    g.beginPath();
    draw();
    g.fill();
  };
  const oval = (colour, x, y, rx, ry) => shape(colour, () => g.ellipse(x, y, rx, ry, 0, 0, 7));
  const paint = () => {
    const y = 3 * Math.sin(performance.now() / 900);
    shape(wall, () => g.rect(0, 0, 640, 360));
    shape(shelf, () => {
      g.rect(30, 70, 150, 8);
      g.rect(460, 120, 150, 8);
      for (const [x, h] of [[45, 40], [62, 48], [80, 36], [98, 44]]) g.rect(x, 70 - h, 13, h);
      for (const [x, h] of [[520, 42], [538, 34], [556, 46]]) g.rect(x, 120 - h, 13, h);
    });
    if (long) shape(hair, () => g.roundRect(240, 95 + y, 160, 190, 70));
    shape(shirt, () => g.roundRect(165, 275 + y, 310, 200, 90));
    shape(skin, () => g.roundRect(292, 225 + y, 56, 75, 26));
    oval(hair, 320, 140 + y, 80, 82);
    oval(skin, 320, 165 + y, 64, 80);
    for (const x of [296, 344]) oval("#2b2320", x, 160 + y, 5, 6);
    g.strokeStyle = "#2b2320";
    g.lineWidth = 4;
    g.lineCap = "round";
    g.beginPath();
    g.arc(320, 190 + y, 22, 0.5, Math.PI - 0.5);
    g.stroke();
  };
  paint();
  setInterval(paint, 150);
  const open = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
  navigator.mediaDevices.getUserMedia = async ({ audio, video }) => {
    if (audio && speaks) return open({ audio });
    const tracks = video ? canvas.captureStream(7).getVideoTracks() : [];
    if (audio) tracks.push(new AudioContext().createMediaStreamDestination().stream.getAudioTracks()[0]);
    return new MediaStream(tracks);
  };
}
