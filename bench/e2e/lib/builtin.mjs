// A participant on the built-in meeting page, with the part of the test client's interface (page/client.mjs) that the
// media tests use. It acts through the page's controls, and reads the page's session only to find tracks.
import { until } from "./check.mjs";
import { Person } from "./people.mjs";

/** Runs in the lobby. */
export function installClient() {
  const SOURCES = { camera: 1, microphone: 2, screen_share: 3, screen_share_audio: 4 }; // livekit.TrackSource
  const call = () => globalThis.maille?.call;
  const trackOf = (identity, source) => {
    const { participants } = call().state.room;
    const participant = participants.get(identity) ?? [...participants.values()].find((p) => [p.shortName, p.name.split(" (")[0]].includes(identity));
    return participant?.tracks.find((track) => track.source === SOURCES[source]);
  };
  // A size outlasts the track's sid, which changes when its publisher rejoins.
  const fixedSizes = [];
  const fixedSizeOf = (sid) =>
    fixedSizes.findLast(({ identity, source }) => trackOf(identity, source)?.sid === sid)?.size;
  const toggle = (input) => (on) => {
    if (call().controller.state.inputs[input].wanted !== on) document.getElementById(input).click();
  };
  window.client = {
    get session() { return call()?.session; },
    camera: toggle("camera"),
    microphone: toggle("microphone"),
    screen: toggle("screen"),
    sender: (input) => call().session.publisher.pc.getSenders()
      .find((sender) => sender.track && sender.track === call().controller.track(input)),
    async sent() {
      const layers = async (input, source) => [...(await this.sender(input)?.getStats())?.values() ?? []].filter((row) => row.type === "outbound-rtp").map((row) => ({ ...row, source }));
      return [...await layers("camera", "camera"), ...await layers("screen", "screen_share")];
    },
    connected: () => Boolean(call()?.session?.begun && !call().session.recovering && !call().session.ended),
    joined: () => ({
      server: { region: call().state.room.self.region },
      peers: [call().session.publisher, call().session.subscriber].filter(Boolean).length,
    }),
    cameraHeight: () => call().controller.track("camera")?.getSettings().height,
    remote(identity, source) {
      const media = call().session.media.get(trackOf(identity, source)?.sid);
      if (!media) return {};
      return {
        receiver: call().session.subscriber?.pc.getReceivers().find((r) => r.track === media),
        element: [...document.querySelectorAll("video, audio")].find((e) => e.srcObject?.getTracks().includes(media)),
      };
    },
    // The page requests the layer that fits the size of a video. This overrides the size that its layout has.
    resize(identity, source, { width, height }) {
      const { session, state } = call();
      Object.assign(this.remote(identity, source).element.style, { width: `${width}px`, height: `${height}px` });
      fixedSizes.push({ identity, source, size: { width, height, fps: 0 } });
      session.watch = (sizes) => Object.getPrototypeOf(session).watch
        .call(session, new Map([...sizes].map(([sid, size]) => [sid, fixedSizeOf(sid) ?? size])));
      session.watch(state.stage.sizes);
    },
    quality(identity, source, level) {
      const width = { LOW: 160, MEDIUM: 640, HIGH: 960 }[level];
      this.resize(identity, source, { width, height: (width * 9) / 16 });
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
