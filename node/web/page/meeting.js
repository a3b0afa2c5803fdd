// The meeting: the controls, messages for the user, and the code that connects the session
// to the tiles and the chat.
import { t, failure } from "./i18n.js";
import { Source } from "./messages.js";
import { openCamera, openMicrophone, openScreen } from "./media.js";
import { Grid } from "./grid.js";
import { Sounds } from "./sounds.js";
import { ChatPanel } from "./chatpanel.js";
import { NetworkPanel } from "./network.js";
import { Controls } from "./controls.js";
import { Panels } from "./panels.js";
import { ParticipantList } from "./participants.js";
import { permissionChanges, permissionText } from "./permissions.js";
import { mayPublish } from "./roster.js";
import { PrivacyNotices, notices } from "./privacy.js";
import { Subtitles } from "./subtitles.js";
import { marks, place } from "./names.js";
import { hands, reactions, reactionKeys } from "./floor.js";
import { put } from "./tile.js";
import { Demo } from "./demo.js";

const $ = (id) => document.getElementById(id);
const NOTICE = 7000; // ms that a passing message stays
const DRAW_INTERVAL = 20; // ms
const ARRIVAL_NOTICE_LIMIT = 20; // participants; in a larger meeting, arrivals would drown every other notice

export class Meeting {
  // admission and extension are described in call.js.
  constructor({ room, admission, extension, onEnd }) {
    this.title = admission.title || room;
    this.invitation = admission.invitation || "";
    this.extension = extension;
    this.onEnd = onEnd;
    this.early = []; // messages from before the meeting is seen
    this.problems = new Map(); // texts that stay until they are dismissed, by source
    this.gone = new AbortController(); // ends every listener with the meeting
    const { signal } = this.gone;
    this.signal = signal;
    this.grid = new Grid(() => this.draw(), (name) => this.pinned(name), signal);
    this.sounds = new Sounds();
    this.panels = new Panels(() => this.draw(), signal);
    this.panel = new ChatPanel((text) => this.say(text), signal);
    this.network = new NetworkPanel();
    this.participants = new ParticipantList((person) => this.actions(person), () => this.draw(), signal);
    this.subtitles = new Subtitles(signal);
    this.privacy = new PrivacyNotices(signal);
    this.demo = "console" in document.documentElement.dataset ? new Demo(room, signal) : null;
  }

  handlers() {
    return {
      state: (name, detail) => this.state(name, detail),
      change: () => {
        this.followSelf();
        this.draw();
      },
      media: () => {
        this.sounds.draw(this.session); // a background tab delays redraws
        this.draw();
      },
      transcribed: (identity, segments) => {
        this.subtitles.add(this.session.roster.people.get(identity) ?? { identity, name: identity }, segments);
        this.draw();
      },
      came: (joined, left) => this.came(joined, left),
      chat: (message) => this.heard(message),
      reaction: (identity, name) => this.reaction(identity, name),
      measured: () => this.draw(),
      muted: (source, muted) => this.moderated(source, muted),
      captureEnded: (source) => this.captureEnded(source),
    };
  }

  // run joins. It opens camera and microphone at the same time; the user joins even if that fails.
  async run(session, { microphone, camera, tracks }) {
    this.session = session;
    this.listen();
    const wanted = [];
    if (microphone) wanted.push(this.open(Source.MICROPHONE, tracks.microphone));
    if (camera) wanted.push(this.open(Source.CAMERA, tracks.camera));
    try {
      await session.start();
    } catch (err) {
      session.end(null);
      throw err;
    } finally {
      await Promise.all(wanted);
    }
    this.draw();
  }

  listen() {
    this.controls = new Controls({
      microphone: () => this.toggle(Source.MICROPHONE),
      camera: () => this.toggle(Source.CAMERA),
      screen: () => this.toggleScreen(),
      hand: () => this.raise(!this.session.self.hand),
      leave: () => this.session.leave(),
      sound: () => this.sounds.playAll().then(() => this.draw()),
      copy: () => this.copy(),
      view: () => this.turnView(),
      "subtitles-toggle": () => this.toggleSubtitles(),
      "problems-close": () => {
        this.problems.clear();
        $("microphone").focus();
        this.draw();
      },
      "devices-open": () => this.controls.openDevices(this.session.local),
    }, (name) => this.session.react(name) || this.notice(t("notSent")), (what) => this.choose(what), this.gone.signal);
    addEventListener("pagehide", () => this.session.leave(), { signal: this.gone.signal });
  }

  // aside opens a side panel, or none for "".
  aside(which) { this.panels.open(which); }

  // attempt runs an action, shows its error, and returns whether it succeeded.
  async attempt(action) {
    try {
      await action();
      return true;
    } catch (err) {
      this.notice(failure(err));
      return false;
    }
  }

  actions(person) {
    const pinned = this.grid.pinned === person.identity;
    const pin = { label: t(pinned ? "unpinShort" : "pinShort"), run: () => this.grid.pin(person.identity) };
    return [pin, ...this.extension.actions?.(person, this) ?? []].map((action) => ({ ...action, run: () => this.attempt(action.run) }));
  }

  // followSelf reacts to the changes that a moderator has made to the user.
  followSelf() {
    const { self, local } = this.session, before = this.self;
    if (self === before) return;
    this.self = self;
    // The node can unpublish a track before it reports the permission.
    const sources = [...local.slots.keys(), ...[...before?.tracks.values() ?? []].map((track) => track.source)];
    for (const source of sources) if (!this.permitted(source)) local.unpublish(source);
    if (!before) return;
    for (const source of this.problems.keys()) if (!mayPublish(before, source) && mayPublish(self, source)) this.problems.delete(source);
    const lowered = before.hand && !self.hand && !this.lowering;
    const text = `${permissionChanges(before, self)} ${lowered ? t("handLowered") : ""}`.trim();
    if (text) this.notice(text);
  }

  // permitted returns whether the user may publish a source, and explains it if not.
  permitted(source) {
    const allowed = mayPublish(this.session.self, source);
    if (!allowed && source !== Source.SCREEN_SHARE_AUDIO) this.problem(source, permissionText(source, false));
    return allowed;
  }

  moderated(source, muted) {
    if (source === Source.MICROPHONE) this.problem(source, t(muted ? "mutedByHost" : "askedToUnmute"));
    else if (source === Source.CAMERA) this.problem(source, t(muted ? "cameraOffByHost" : "askedForCamera"));
    else if (source === Source.SCREEN_SHARE && muted) this.stopScreen();
  }

  // problem explains why a source is off, until the user dismisses the text or tries the source again.
  problem(source, text) {
    this.problems.set(source, text);
    this.draw();
  }

  raise(up) {
    this.lowering = !up;
    if (this.extension.raiseHand) this.attempt(() => this.extension.raiseHand(up));
    else this.session.raise(up);
  }

  async toggleSubtitles() {
    const { subtitles, extension } = this;
    subtitles.shown = !subtitles.shown;
    this.draw();
    if (!subtitles.shown || this.session.transcription.state !== "stopped") return;
    if (!await this.attempt(() => extension.startSubtitles?.(this))) subtitles.shown = false;
    this.draw();
  }

  turnView() {
    this.grid.setView(this.grid.view === "speaker" ? "grid" : "speaker");
    this.notice(t(this.grid.view === "speaker" ? "nowSpeaker" : "nowGrid"));
    this.draw();
  }

  pinned(name) {
    this.notice(t(this.grid.pinned ? "nowPinned" : "nowUnpinned", { name }));
    this.draw();
  }

  reaction(identity, name) {
    const p = this.session.roster.people.get(identity);
    this.grid.react(identity, name);
    if (p) this.notice(t("reacted", { name: p.name, reaction: t(reactionKeys[name]), emoji: reactions[name] }));
  }

  // choose switches to another device.
  async choose(what) {
    if (what === "speaker") {
      this.sounds.reroute();
      return;
    }
    const source = what === "camera" ? Source.CAMERA : Source.MICROPHONE, { local } = this.session;
    if (!local.slots.has(source) || (what === "camera" && !local.on(source))) return;
    // Some cameras can be opened only once.
    if (what === "camera") local.setMuted(source, true);
    try {
      const track = await (what === "camera" ? openCamera() : openMicrophone());
      if (this.session.ended) track.stop();
      else if (what === "camera") await local.publish(source, track);
      else await local.replace(source, track);
    } catch (err) {
      this.problem(source, failure(err));
    }
    this.draw();
  }

  state(name, detail) {
    if (name === "connected") {
      const first = $("meeting").hidden;
      $("lobby").hidden = true;
      $("meeting").hidden = false;
      this.drawTitle();
      this.banner("");
      const alone = first && this.session.roster.people.size === 1;
      this.notice([t(first ? "connected" : "back"), ...(alone ? [t(this.invitation ? "aloneInvite" : "alone")] : []), ...this.early.splice(0)].join(" "));
      this.draw();
      if (first) {
        $("meeting-name").focus();
        this.extension.started?.(this);
      }
    } else if (name === "reconnecting") {
      this.banner(t("reconnecting"));
      this.draw();
    } else if (name === "ended" && !$("meeting").hidden) {
      this.hide();
      this.onEnd(detail);
    }
  }

  banner(text) {
    $("banner").textContent = text;
    $("banner").hidden = !text;
  }

  // notice shows a message for a short time, or after the join if the meeting has not begun.
  notice(text) {
    if ($("meeting").hidden) {
      this.early.push(text);
      return;
    }
    $("notice").textContent = text;
    clearTimeout(this.passing);
    this.passing = setTimeout(() => { $("notice").textContent = ""; }, NOTICE);
  }

  // open opens a device, unless the preview has done so, and publishes it.
  async open(source, ready) {
    const camera = source === Source.CAMERA;
    try {
      const running = ready && ready.readyState === "live";
      const track = running ? ready : await (camera ? openCamera() : openMicrophone());
      if (this.session.ended || !this.permitted(source)) track.stop();
      else await this.session.local.publish(source, track);
    } catch (err) {
      this.problem(source, failure(err));
    }
    this.draw();
  }

  async toggle(source) {
    const { local } = this.session;
    this.problems.delete(source);
    if (!this.permitted(source)) return;
    if (local.on(source)) local.setMuted(source, true);
    else if (source === Source.MICROPHONE && local.slots.has(source)) local.setMuted(source, false);
    else await this.open(source);
    this.draw();
  }

  async toggleScreen() {
    const { local } = this.session;
    if (local.on(Source.SCREEN_SHARE)) {
      this.stopScreen();
      return;
    }
    this.problems.delete(Source.SCREEN_SHARE);
    if (!this.permitted(Source.SCREEN_SHARE)) return;
    try {
      for (const track of await openScreen()) {
        const source = track.kind === "video" ? Source.SCREEN_SHARE : Source.SCREEN_SHARE_AUDIO;
        if (this.session.ended || !this.permitted(source)) track.stop();
        else await local.publish(source, track);
      }
    } catch (err) {
      this.problem(Source.SCREEN_SHARE, failure(err));
    }
    this.draw();
  }

  stopScreen() {
    this.session.local.unpublish(Source.SCREEN_SHARE_AUDIO);
    this.session.local.unpublish(Source.SCREEN_SHARE);
    this.notice(t("screenEnded"));
    this.draw();
  }

  captureEnded(source) {
    if (source === Source.SCREEN_SHARE) {
      this.stopScreen();
    } else if (source !== Source.SCREEN_SHARE_AUDIO) {
      this.session.local.unpublish(source);
      this.problem(source, t("deviceLost"));
    }
    this.draw();
  }

  came(joined, left) {
    if (this.session.roster.people.size > ARRIVAL_NOTICE_LIMIT) return;
    const lines = [
      ...joined.map((p) => t("cameIn", { name: p.name })), ...left.map((p) => t("wentOut", { name: p.name })),
    ];
    this.notice(lines.slice(0, 3).join(". "));
  }

  say(text) {
    if (!this.session.may.talk) {
      this.notice(t("chatForbidden"));
      return false;
    }
    const message = this.session.say(text);
    if (message) this.heard(message);
    else this.notice(t("chatNotSent"));
    return Boolean(message);
  }

  heard(message) {
    const { roster } = this.session;
    const p = roster.people.get(message.from);
    const mine = message.from === roster.me;
    const name = p ? p.name : message.from;
    this.panel.add(message, p ? p.shortName : name, p ? marks(p) : "", mine);
    if (!mine && $("chat").hidden) this.notice(t("said", { name, text: message.text.slice(0, 80) }));
  }

  async copy() {
    try {
      await navigator.clipboard.writeText(this.invitation);
      this.notice(t("copied"));
    } catch {
      this.notice(this.invitation);
    }
  }

  // draw updates the page, once for a burst of changes. It uses a timer, because a background tab gets no animation frames.
  draw() {
    if (this.drawing || !this.session) return;
    this.drawing = setTimeout(() => {
      this.drawing = 0;
      if (this.session.ended || $("meeting").hidden) return;
      const { roster, recording, transcription, may } = this.session;
      this.drawTitle();
      put($("problems"), [...this.problems.values()].join(" "));
      $("problems-close").hidden = !this.problems.size;
      this.privacy.draw(notices(recording, transcription));
      this.subtitles.draw(transcription, Boolean(this.extension.startSubtitles));
      this.participants.draw(roster.list(), roster.me);
      this.grid.draw(this.session);
      this.sounds.draw(this.session);
      $("sound").hidden = !this.sounds.silent;
      if (this.sounds.silent) this.banner(t("soundBlocked"));
      else if ($("banner").textContent === t("soundBlocked")) this.banner("");
      this.controls.draw(this.session, this.grid.view, may.raise || Boolean(this.extension.raiseHand));
      this.panel.drawToggle();
      this.network.draw(this.session);
      if (this.demo) this.demo.draw(this.session);
      this.drawPlace();
      this.drawFloor(roster);
      this.extension.changed?.(this);
    }, DRAW_INTERVAL);
  }

  drawTitle() {
    put($("meeting-name"), this.title);
    put(document.querySelector("title"), `${this.session.recording ? `${t("recordingTab")} – ` : ""}${this.title} – maille`);
    $("copy").hidden = !this.invitation;
  }

  drawPlace() {
    const { self, stats, recovering } = this.session;
    const { rtt, quality } = stats.mine;
    $("place-bars").dataset.quality = recovering ? "" : quality;
    const values = self && self.region && !recovering ? { place: place(self), n: Math.round(rtt) } : null;
    put($("place"), !values ? "" : t(Number.isFinite(rtt) ? "connectedToRtt" : "connectedTo", values));
  }

  // drawFloor shows who speaks and who has raised a hand, and announces new hands.
  drawFloor(roster) {
    const people = roster.list(), waiting = hands(people);
    const speaking = people.filter((p) => p.speaking).map((p) => p.name);
    put($("speaking"), speaking.length ? t("speaks", { names: speaking.slice(0, 3).join(", ") }) : "");
    put($("hands"), waiting.length ? t("handsUp", { names: waiting.slice(0, 8).map((p, i) => `${i + 1}. ${p.name}`).join(", ") }) : "");
    const up = new Map(waiting.map((p) => [p.identity, p.name]));
    const fresh = [...up].filter(([identity]) => this.up && !this.up.has(identity)).map(([, name]) => name);
    if (fresh.length) this.notice(t("raised", { name: fresh.slice(0, 3).join(", ") }));
    this.up = up;
  }

  hide() {
    this.gone.abort();
    if (this.controls) this.controls.close();
    clearTimeout(this.passing);
    clearTimeout(this.drawing);
    document.title = "maille";
    $("meeting").hidden = true;
    $("notice").textContent = $("problems").textContent = "";
    this.banner("");
    this.grid.clear();
    this.sounds.clear();
    this.panel.clear();
    this.network.clear();
  }
}
