/**
 * A user's desk, installed before the page's scripts: devices that can be unplugged, a clock that can jump, tokens that
 * can expire, and a monitor of the invariants. It sees only the DOM and the browser's APIs, and its state survives a
 * reload. The function is serialised, so it must be self-contained.
 * @param {string[]} texts those that the page may show as errors
 */
export function installDesk(texts) {
  if (!navigator.mediaDevices) return;
  const OPEN_MS = 150, CHECK_INTERVAL_MS = 50;
  const KINDS = { microphone: "audioinput", camera: "videoinput", speaker: "audiooutput" };
  const state = JSON.parse(sessionStorage.desk ?? '{"plugged":true,"slept":0,"wanted":{"microphone":true,"camera":true},"chosen":{},"violations":[]}');
  state.wanted.screen = false;
  addEventListener("pagehide", () => { sessionStorage.desk = JSON.stringify(state); });
  localStorage["maille.language"] = "fr";
  const byId = (id) => document.getElementById(id), devices = navigator.mediaDevices;
  const violate = (text) => state.violations.includes(text) || state.violations.push(text);
  addEventListener("error", ({ message }) => violate(`uncaught: ${message}`));
  addEventListener("unhandledrejection", ({ reason }) => violate(`uncaught: ${reason}`));

  const captured = [], present = () => (state.plugged ? ["laptop", "dock"] : ["laptop"]);
  const live = (input) => captured.filter((track) => track.input === input && track.readyState === "live" && (track.enabled || input !== "microphone"));
  const getUserMedia = devices.getUserMedia.bind(devices);
  function drawn(width, height) {
    const canvas = Object.assign(document.createElement("canvas"), { width, height }), g = canvas.getContext("2d"), stream = canvas.captureStream();
    const timer = setInterval(() => (stream.active ? Object.assign(g, { fillStyle: `hsl(${Date.now() % 360} 50% 50%)` }).fillRect(0, 0, 40, 40) : clearInterval(timer)), 300);
    return stream;
  }
  async function capture(input, deviceId = "laptop") {
    await new Promise((resolve) => setTimeout(resolve, OPEN_MS));
    const [width, height] = deviceId === "dock" ? [192, 108] : [160, 90];
    const stream = input === "microphone" ? await getUserMedia({ audio: { echoCancellation: false, noiseSuppression: false, autoGainControl: false } }) : drawn(width, height);
    const [track] = stream.getTracks();
    if (!present().includes(deviceId)) {
      track.stop();
      throw new DOMException("gone", "OverconstrainedError");
    }
    Object.defineProperty(track, "label", { value: `${deviceId} ${input}` });
    captured.push(Object.assign(track, { input, deviceId, getSettings: () => ({ deviceId, width, height }) }));
    return stream;
  }
  let refuseScreen = false;
  devices.getUserMedia = ({ audio, video }) => capture(video ? "camera" : "microphone", (video || audio).deviceId?.exact);
  devices.getDisplayMedia = () => (refuseScreen ? Promise.reject(new DOMException("Permission denied by system", "NotAllowedError")) : capture("screen"));
  devices.enumerateDevices = async () => present().flatMap((id) => Object.entries(KINDS).map(([name, kind]) => ({ kind, deviceId: id, groupId: id, label: `${id} ${name}` })));
  HTMLMediaElement.prototype.setSinkId = async function (value) {
    if (value && !present().includes(value)) throw new DOMException("gone", "NotFoundError");
    Object.defineProperty(this, "sinkId", { value, configurable: true });
  };

  const { now } = Date, { fetch } = window;
  Date.now = () => now() + state.slept;
  let expired = false;
  const aged = (url) => (expired ? String(url).replace("access_token=", "access_token=expired") : url);
  window.WebSocket = class extends WebSocket {
    constructor(url) { super(aged(url)); }
  };
  window.fetch = async (url, options) => {
    const response = await fetch(aged(url), options);
    if (response.ok && String(url).endsWith("/join")) expired = false;
    return response;
  };

  const isOn = (input) => byId(input).matches(input === "screen" ? ".live" : ":not(.off)");
  const expected = (kind) => (present().includes(state.chosen[kind]) ? state.chosen[kind] : "laptop");
  setInterval(() => {
    if (byId("meeting")?.hidden !== false) return;
    for (const input of Object.keys(state.wanted).filter((input) => live(input).length)) {
      if (!isOn(input)) violate(`consent: the ${input} runs while its button says off`);
      if (!state.wanted[input]) violate(`consent: the ${input} runs against the user's choice`);
    }
    const shown = (byId("problems").textContent + byId("banner").textContent).replace(/ \d+(?= \()/g, ""); // new names
    const foreign = texts.reduce((rest, text) => rest.replace(text, ""), shown).trim();
    if (foreign) violate(`errors: the page says "${foreign}"`);
  }, CHECK_INTERVAL_MS);

  async function expectText(id, text, violation) {
    for (let i = 0; i < 100 && !byId(id).textContent.includes(text); i++) await new Promise((resolve) => setTimeout(resolve, CHECK_INTERVAL_MS));
    if (!byId(id).textContent.includes(text)) violate(violation);
  }

  async function expectSilence(who) {
    await new Promise((resolve) => setTimeout(resolve, OPEN_MS));
    if (document.querySelector("audio")) violate(`speaker: ${who} plays audio`);
  }

  window.desk = {
    press(input) {
      state.wanted[input] = !isOn(input);
      byId(input).click();
    },
    aim(input) {
      const { x, y, width } = byId(input).getBoundingClientRect();
      return { x: x + width / 2, y: y + 20 };
    },
    /** The next click toggles an input, however many follow it. The monitor cannot run between pointerup and click. */
    expectClick(input) {
      byId(input).addEventListener("pointerup", () => { state.wanted[input] = !isOn(input); }, { once: true });
    },
    hand() { if (!byId("banner").textContent) byId("hand").click(); },
    openChat() {
      if (byId("chat").hidden) byId("chat-toggle").click();
      byId("text").focus();
    },
    saveChat() {
      const { click } = HTMLAnchorElement.prototype;
      HTMLAnchorElement.prototype.click = () => {}; // Firefox would open its list of downloads
      byId("chat-save")?.click();
      HTMLAnchorElement.prototype.click = click;
    },
    async sitDown() {
      byId("companion-toggle").click();
      Object.assign(state.wanted, { microphone: false, camera: false });
      await expectSilence("a companion");
      byId("companion-toggle").click();
    },
    async muteSpeaker() {
      byId("speaker-mute").click();
      await expectSilence("a muted speaker");
      byId("speaker-mute").click();
    },
    background: (name) => byId(`background-${name}`).click(),
    async rename(label, name) {
      byId("people-toggle").click();
      document.querySelector("#people-list li > button").click();
      [...document.querySelectorAll("#people-list button")].find(({ textContent }) => textContent === label).click();
      await new Promise((resolve) => setTimeout(resolve, OPEN_MS));
      Object.assign(byId("new-name"), { value: name }).dispatchEvent(new Event("input", { bubbles: true }));
      byId("new-name").form.requestSubmit();
    },
    async refuseScreen() {
      if (isOn("screen")) return;
      await new Promise((resolve) => setTimeout(resolve, 2 * OPEN_MS)); // an earlier dialogue has closed
      refuseScreen = true;
      byId("screen").click();
      await expectText("problems", "écran", "errors: a refused screen capture shows nothing");
      refuseScreen = false;
    },
    choose(kind, device) {
      if (![...byId(`${kind}-now`).options].some(({ value }) => value === device)) return;
      Object.assign(byId(`${kind}-now`), { value: state.chosen[kind] = device }).dispatchEvent(new Event("change"));
    },
    async replug() {
      const lost = ["microphone", "camera"].filter((input) => live(input)[0]?.deviceId === "dock");
      state.plugged = !state.plugged;
      for (const track of captured.filter(({ deviceId, readyState }) => deviceId === "dock" && readyState === "live")) {
        track.stop();
        track.onended?.();
      }
      devices.dispatchEvent(new Event("devicechange"));
      for (const input of lost) await expectText("notice", `laptop ${input}`, `fallback: no notice names the new ${input}`);
    },
    /** Call this while the network is down, so that the page has a second to notice, as after a real sleep. */
    async sleep(minutes) {
      state.slept += minutes * 60_000;
      expired = true;
      await new Promise((resolve) => setTimeout(resolve, 1500));
      state.wanted = { microphone: false, camera: false, screen: false };
    },
    /** Returns what is not yet as it should be. */
    unsettled() {
      if (byId("meeting").hidden || byId("banner").textContent) return [`return: the page shows "${document.body.innerText}"`];
      const speakers = [...document.querySelectorAll("audio")].map((audio) => audio.sinkId || "laptop");
      return [
        ...Object.keys(state.wanted).map((input) =>
          live(input).map((track) => track.deviceId).join() !== (state.wanted[input] ? expected(input) : "") && `fallback: the wrong ${input} runs, or none`),
        (!speakers.length || speakers.some((id) => id !== expected("speaker"))) && `speaker: audio plays on [${speakers}]`,
        document.querySelector("[data-delivery=pending], [data-delivery=uploading]")
          && "chat: a message is still pending",
      ].filter(Boolean);
    },
    wanted: () => state.wanted,
    violations: () => state.violations.splice(0),
  };
}
