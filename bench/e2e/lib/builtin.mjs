// A participant on the built-in meeting page, with the part of the test client's interface (page/client.mjs) that the
// media tests use. It acts through the page's controls, and reads the page's session only to find tracks.
import { until } from "./check.mjs";
import { Person } from "./people.mjs";

/** Runs in the lobby. */
export async function installClient() {
  const [{ Meeting }, { Source }, { track }] = await Promise.all(["meeting", "client/messages", "client/roster"].map((name) => import(`${location.origin}/assets/${name}.js`)));
  let session, controller;
  const { run } = Meeting.prototype;
  Meeting.prototype.run = function (...args) {
    [session, controller] = [args[0], this.controller];
    return run.apply(this, args);
  };
  const toggle = (input) => (on) => {
    if (controller.state.inputs[input].wanted !== on) document.getElementById(input).click();
  };
  window.client = {
    get session() { return session; },
    camera: toggle("camera"),
    microphone: toggle("microphone"),
    screen: toggle("screen"),
    sender: (input) => session.publisher.pc.getSenders().find((sender) => sender.track && sender.track === controller.track(input)),
    async sent() {
      const layers = async (input, source) => [...(await this.sender(input)?.getStats())?.values() ?? []].filter((row) => row.type === "outbound-rtp").map((row) => ({ ...row, source }));
      return [...await layers("camera", "camera"), ...await layers("screen", "screen_share")];
    },
    connected: () => Boolean(session?.begun && !session.recovering && !session.ended),
    joined: () => ({ server: { region: session.self.region }, peers: [session.publisher, session.subscriber].filter(Boolean).length }),
    cameraHeight: () => controller.track("camera")?.getSettings().height,
    remote(identity, source) {
      const person = session.roster.people.get(identity) ?? session.roster.list().find((p) => p.shortName === identity);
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
function submit(_client, token, name, region) {
  document.getElementById("name").value = name;
  [...document.querySelectorAll("#region-list label")].find((label) => label.textContent.toLowerCase().startsWith(region)).click();
  document.getElementById("token").value = token;
  for (const box of document.querySelectorAll(".switches button:not(.off)")) box.click();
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
    await until(`${this.name} sees the form`, 10, () => this.do(5, () => Boolean(document.querySelector("#lobby:not([hidden]) input[name=region]"))));
    await this.do(5, submit, token, this.name, this.region);
    await until(`${this.name} has joined`, 25, () => this.ask(5, "connected"));
    return this.ask(5, "joined");
  }
}
