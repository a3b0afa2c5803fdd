// A participant on the built-in meeting page, with the part of the test client's interface (page/client.mjs) that the
// media tests use. It acts through the page's controls, and reads the page's session only to find tracks.
import { until } from "./check.mjs";
import { Person } from "./people.mjs";

/** Runs in the lobby. */
export async function installClient() {
  const [{ Session }, { Source }, { track }] = await Promise.all(["session", "messages", "roster"].map((name) => import(`${location.origin}/assets/${name}.js`)));
  let session;
  const { start } = Session.prototype;
  Session.prototype.start = function () {
    session = this;
    return start.call(this);
  };
  const toggle = (button, source) => (on) => {
    if (session.local.on(source) !== on) document.getElementById(button).click();
  };
  window.client = {
    camera: toggle("camera", Source.CAMERA),
    microphone: toggle("microphone", Source.MICROPHONE),
    connected: () => Boolean(session?.begun && !session.recovering && !session.ended),
    joined: () => ({ server: { region: session.self.region }, peers: [session.publisher, session.subscriber].filter(Boolean).length }),
    cameraHeight: () => session.local.slots.get(Source.CAMERA)?.track.getSettings().height,
    remote(identity, source) {
      const person = session.roster.people.get(identity);
      const media = person && session.media.get(track(person, Source[source.toUpperCase()])?.sid);
      if (!media) return {};
      return {
        receiver: session.subscriber?.pc.getReceivers().find((r) => r.track === media),
        element: [...document.querySelectorAll("video, audio")].find((e) => e.srcObject?.getTracks().includes(media)),
      };
    },
    // The page requests the layer that fits the size of a video.
    quality(identity, source, level) {
      const { element } = this.remote(identity, source);
      const width = { LOW: 160, MEDIUM: 640, HIGH: 960 }[level];
      Object.assign(element.style, { width: `${width}px`, height: `${(width * 9) / 16}px` });
      session.on.change();
    },
  };
}

/** Runs in the lobby. */
function submit(_client, token) {
  document.getElementById("token").value = token;
  for (const box of document.querySelectorAll("#with-camera:checked, #with-microphone:checked")) box.click();
  document.getElementById("go").click();
}

export class BuiltInPage extends Person {
  /**
   * Joins from the lobby, with the camera and the microphone off.
   * @param {string} token
   * @returns {Promise<{server: {region: string}, peers: number}>}
   */
  async join(token) {
    await this.do(10, installClient);
    await this.view.page.waitForSelector("input[name=region]:checked");
    await this.do(5, submit, token);
    await until(`${this.name} has joined`, 25, () => this.ask(5, "connected"));
    return this.ask(5, "joined");
  }
}
