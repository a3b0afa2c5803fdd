// The meeting: the controls, messages for the user, and the code that connects the session
// to the tiles and the chat.
import { t, failure } from "./i18n.js";
import { AudioTab } from "./media/audiotab.js";
import { catchBack } from "./browser/backbutton.js";
import { AudioOutput } from "./media/playback.js";
import { SOURCES } from "./client/publications.js";
import { tabMemory } from "./browser/storage.js";
import { keepAwake } from "./browser/wakelock.js";
import { Adviser, senderFaults } from "./state/model/advice.js";
import { INPUTS, speaker } from "./state/model/inputs.js";
import { Grid } from "./grid.js";
import { ChatHistory } from "./chathistory.js";
import { ChatPanel } from "./chatpanel.js";
import { Composer } from "./composer.js";
import { RaisedHands } from "./hands.js";
import { NetworkPanel } from "./network.js";
import { Controls } from "./controls.js";
import { Notices } from "./notices.js";
import { Panels } from "./panels.js";
import { ParticipantList } from "./participants.js";
import { OwnChanges } from "./permissions.js";
import { mayPublish, pictures } from "./client/roster.js";
import { PrivacyNotices, notices } from "./privacy.js";
import { RoomMicrophoneField } from "./roommicrophonefield.js";
import { SpokenLanguage } from "./spokenlanguage.js";
import { Subtitles } from "./subtitles.js";
import { marks, place } from "./names.js";
import { reactions, reactionKeys } from "./floor.js";
import { announce, keepingFocus } from "./dom.js";
import { put } from "./tile.js";
import { cue } from "./media/cues.js";
import { MutedSpeech } from "./media/mutedspeech.js";
import { isOn } from "./options.js";
import { Demo } from "./demo.js";
import { unheard } from "./unheard.js";
import { Applause, drawWebinar, listens, mayReact, partOf } from "./webinar.js";

const $ = (id) => document.getElementById(id);
const DRAW_INTERVAL = 20; // ms
const SENDER_TIMEOUT = 1000; // ms; in a short roster, a message can overtake the update that names its sender
const ARRIVAL_NOTICE_LIMIT = 20; // participants; in a larger meeting, arrivals would drown every other notice

export class Meeting {
  // admission and extension are described in call.js.
  constructor({ room, admission, extension, controller, onEnd }) {
    this.title = admission.title || room;
    this.invitation = admission.invitation || "";
    this.extension = extension;
    this.onEnd = onEnd;
    this.controller = controller;
    this.adviser = new Adviser();
    this.applause = new Applause();
    this.gone = new AbortController(); // ends every listener with the meeting
    const { signal } = this.gone;
    this.signal = signal;
    this.notices = new Notices(signal);
    this.grid = new Grid(() => this.draw(), (text) => this.pinned(text), signal);
    this.sounds = new AudioOutput($("sounds"), { blocked: () => this.draw(), failed: (device) => controller.dispatch({ type: "speakerFailed", device }) });
    this.panels = new Panels(() => this.draw(), signal);
    this.panel = new ChatPanel((message) => this.attempt(() => extension.deleteMessage(message)));
    this.composer = new Composer((text) => this.say(text), signal);
    this.hands = new RaisedHands(this);
    this.ownChanges = new OwnChanges();
    this.audioTab = new AudioTab(admission.room || room, () => this.audioMoved(), signal);
    this.history = new ChatHistory(this);
    this.network = new NetworkPanel();
    this.participants = new ParticipantList((person) => this.actions(person), () => this.draw(), signal);
    this.subtitles = new Subtitles(signal);
    this.spokenLanguage = new SpokenLanguage(() => this.draw(), signal);
    this.roomMicrophone = new RoomMicrophoneField(admission.room || room, this);
    this.privacy = new PrivacyNotices(signal);
    this.mutedSpeech = new MutedSpeech(() => this.notice(t("mutedHint"), true));
    this.demo = "console" in document.documentElement.dataset ? new Demo(room, signal) : null;
  }

  handlers() {
    return {
      event: (event) => this.controller.dispatch(event),
      change: () => {
        this.followSelf();
        this.draw();
      },
      media: () => {
        this.play(); // a background tab delays redraws
        this.draw();
      },
      transcribed: (identity, segments) => {
        this.subtitles.add(this.session.roster.people.get(identity) ?? { identity, name: identity }, segments);
        this.draw();
      },
      came: (joined, left) => this.came(joined, left),
      chat: (message) => this.heard(message),
      reaction: (identity, name) => this.reaction(identity, name),
      reactionTotals: (counts) => this.applause.add(counts),
      serverMessage: (topic, payload) => {
        if (topic === "maille.chat.deleted") this.deleted(payload);
        else this.extension.serverMessage?.(topic, payload);
      },
      moved: () => this.moved(),
      measured: () => this.advise(),
    };
  }

  run(session, renew) {
    this.session = session;
    this.listen();
    this.play(); // iOS allows audio only while the click on Join is recent
    keepAwake(this.signal);
    this.controller.observe({ changed: () => this.follow(), notice: (key, label) => this.notices.report(key, label) },
      this.signal);
    this.controller.join({
      session, renew,
      ended: (why) => {
        this.hide();
        this.onEnd(why, session.begun);
      },
    });
  }

  leave() { this.controller.dispatch({ type: "leave" }); }

  listen() {
    this.controls = new Controls({
      microphone: () => this.toggle("microphone"),
      camera: () => this.toggle("camera"),
      screen: () => this.toggle("screen"),
      hand: () => this.raise(!this.session.self.hand),
      leave: () => (this.extension.leave ? this.extension.leave(this) : this.leave()),
      sound: () => {
        this.audioTab.take();
        this.sounds.unblock();
        $("grid").focus();
        this.draw();
      },
      "low-bandwidth": () => this.saveBandwidth(!this.grid.lowBandwidth),
      "low-bandwidth-offer": () => {
        this.saveBandwidth(true);
        $("more").focus();
      },
      floating: () => this.attempt(() => this.grid.floating.toggle()),
      copy: () => this.copy(),
      view: () => this.turnView(),
      "subtitles-toggle": () => this.toggleSubtitles(),
      "problems-close": () => {
        this.adviser.dismiss();
        this.controller.dispatch({ type: "dismiss" });
        $("grid").focus();
      },
      "devices-open": () => $("devices").showModal(),
    }, (name) => this.react(name), this.controller, this.gone.signal);
    document.addEventListener("visibilitychange", () => document.hidden || this.sounds.unblock(), { signal: this.gone.signal });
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
    const pinned = this.grid.pins.has(person.identity);
    const pin = { label: t(pinned ? "unpinShort" : "pinShort"), run: () => this.grid.pin(person.identity) };
    return [...listens(person) ? [] : [pin], ...this.extension.actions?.(person, this) ?? []]
      .map((action) => ({ ...action, run: () => this.attempt(action.run) }));
  }

  // moved starts afresh in another room. The microphone and the camera stay as they are.
  moved() {
    if (this.panel.hasUnsent()) this.notice(t("chatLeftBehind"), true);
    this.panel.clear();
    if (this.controller.state.inputs.screen.wanted) this.toggle("screen");
    this.hands.reset();
    this.presenters = undefined;
    this.arriving = true;
  }

  // followSelf reacts to the changes that a moderator has made to the user.
  followSelf() {
    const { self } = this.session, before = this.self;
    if (self === before) return;
    this.self = self;
    for (const input of INPUTS) this.controller.dispatch({ type: "allowed", input,
      on: mayPublish(self, SOURCES[input]), expected: listens(self) });
    if (!before) return this.controller.dispatch({ type: "entered", input: "microphone", participants: this.session.roster.count });
    if (this.arriving) return;
    if (before.hand && !self.hand) this.notices.update("hand", "");
    for (const { topic, text } of this.ownChanges.describe(before, self, performance.now())) {
      this.notices.update(topic, text);
    }
  }

  audioMoved() {
    if (this.audioTab.elsewhere) this.controller.dispatch({ type: "want", input: "microphone", on: false });
    this.play();
    this.draw();
  }

  react(name) {
    if (!mayReact(this.session.self)) this.notice(t("reactForbidden"));
    else if (!this.session.react(name)) this.notice(t("notSent"));
  }

  raise(up) {
    this.ownChanges.lowering = !up;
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

  pinned(text) {
    this.notice(text);
    this.draw();
  }

  reaction(identity, name) {
    const p = this.session.roster.people.get(identity);
    this.grid.react(identity, name);
    if (p) this.notice(t("reacted", { name: p.name, reaction: t(reactionKeys[name]), emoji: reactions[name] }));
  }

  // follow shows a new state of the model.
  follow() {
    const { state } = this.controller, before = this.phase;
    this.phase = state.connection.phase;
    this.sounds.use(speaker(state), state.devices.map(({ id }) => id).join());
    this.mutedSpeech.follow(!state.inputs.microphone.wanted && isOn("muted-hint") ? this.controller.device("microphone") : null);
    if (state.inputs.microphone.wanted && this.audioTab.elsewhere) this.audioTab.take();
    this.drawControls(); // immediately, so that a button never contradicts its device
    this.draw();
    if (this.phase === "joining" && state.connection.failures) put($("go"), t("waitingForServer"));
    if (this.phase !== "connected" || before === "connected") return;
    const first = $("meeting").hidden;
    $("lobby").hidden = true;
    $("meeting").hidden = false;
    this.drawTitle();
    const alone = first && this.session.roster.count === 1;
    if (first && this.grid.lowBandwidth) this.notice(t("lowBandwidthOn"), true);
    this.notices.welcome(this.arriving ? "" : t(first ? "connected" : "back"),
      ...(alone ? [t(this.invitation ? "aloneInvite" : "alone")] : []));
    this.arriving = false;
    if (first) {
      $("meeting-name").focus();
      this.audioTab.take();
      catchBack(() => (this.panels.current ? this.aside("") : this.notice(t("backStays"))), this.signal);
      this.extension.started?.(this);
    }
  }

  play() { this.sounds.play(this.audioTab.elsewhere ? [] : this.session.subscriptions.audible(this.session.media)); }

  advise() {
    const { stats, quality, paused, subscriptions, recovering } = this.session;
    const poor = quality === "poor" || [...paused].some((sid) => subscriptions.has(sid));
    this.adviser.observe({ ...senderFaults(stats.sent.values(), this.controller.track("microphone")), poorConnection: poor && !recovering && !this.grid.lowBandwidth });
    this.draw();
  }

  saveBandwidth(on) {
    this.grid.lowBandwidth = on;
    tabMemory.set("low-bandwidth", on ? "on" : "off");
    this.adviser.shown.delete("poorConnection");
    if (on) this.controller.dispatch({ type: "want", input: "camera", on: false });
    this.notice(t(on ? "lowBandwidthOn" : "lowBandwidthOff"));
    this.draw();
  }

  notice(text, important) { this.notices.pass(text, important); }

  toggle(input) { this.controller.dispatch({ type: "want", input, on: !this.controller.state.inputs[input].wanted }); }

  came(joined, left) {
    if (this.session.roster.count > ARRIVAL_NOTICE_LIMIT || partOf(this.session.self) === "audience") return;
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
    const queued = this.session.say(text);
    if (!queued) this.notice(t("chatNotSent"));
    return queued;
  }

  // cue plays a sound for an event. In a large meeting, only hosts get one.
  cue(name) { if (this.session.self.role || this.session.roster.count <= ARRIVAL_NOTICE_LIMIT) cue(name, this.controller); }

  heard(message, waited = false) {
    const { roster } = this.session;
    const p = roster.people.get(message.from);
    if (!p && roster.short && !waited) return void setTimeout(() => this.signal.aborted || this.heard(message, true), SENDER_TIMEOUT);
    const mine = message.from === roster.me;
    if (message.delivery === "sent") this.history.keep(message);
    if (!mine && ($("chat").hidden || document.hidden)) this.cue("message");
    const name = p ? p.name : message.from;
    this.panel.add(message, p ? p.shortName : name, p ? marks(p) : "", mine);
    const row = this.panel.rows.get(`${message.from}/${message.id}`);
    if (mine || !row) return;
    row.mention = $("chat").hidden ? this.notices.pass(t("said", { name, text: message.text.slice(0, 80) }))
      : announce(t("said", { name, text: message.text }), "polite-announcements");
  }

  deleted(message) {
    this.notices.withdraw(this.panel.rows.get(`${message.from}/${message.id}`)?.mention);
    this.panel.remove(message);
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
      keepingFocus(() => this.drawAll(), () => this.panels.anchor);
    }, DRAW_INTERVAL);
  }

  drawAll() {
    const { roster, recording, transcription, self } = this.session;
    this.drawTitle();
    this.drawProblems();
    this.privacy.draw(notices(recording, transcription));
    this.spokenLanguage.announce(this.session);
    this.roomMicrophone.draw(this.session);
    this.subtitles.draw(transcription, Boolean(this.extension.startSubtitles));
    this.participants.draw(roster.list(), self, roster.count);
    if (!$("people").hidden || this.grid.seating.page > 0) this.session.listAll();
    this.grid.draw(this.session, this.controller);
    this.play();
    this.drawControls();
    this.panel.drawToggle();
    this.panel.permit(Boolean(self.role && this.extension.deleteMessage));
    this.composer.permit(this.session.may.talk);
    drawWebinar(self, roster.list(), roster.count);
    this.history.follow();
    this.network.draw(this.session);
    if (this.demo) this.demo.draw(this.session);
    this.drawPlace();
    this.hands.draw(roster.list(), self);
    this.drawFloor(roster);
    this.grid.floating.draw();
    this.extension.changed?.(this);
  }

  drawControls() {
    const mayRaise = this.session.may.raise || Boolean(this.extension.raiseHand);
    keepingFocus(() => this.controls.draw(this.session, this.controller.state.inputs, this.grid, mayRaise),
      () => this.panels.anchor);
  }

  drawProblems() {
    const { inputs, connection } = this.controller.state;
    const keys = new Set([...INPUTS.map((name) => inputs[name].problem).filter(Boolean), ...this.adviser.shown]);
    this.notices.drawProblems([...keys], unheard(this.session.roster));
    const silence = this.audioTab.elsewhere ? "audioElsewhere" : this.sounds.blocked ? "soundBlocked" : "";
    this.notices.drawConnection(connection, silence, this.session.moving);
  }

  drawTitle() {
    put($("meeting-name"), this.title);
    put(document.querySelector("title"), `${this.session.recording ? `${t("recordingTab")} – ` : ""}${this.title} – ${t("product")}`);
    $("copy").hidden = !this.invitation;
  }

  drawPlace() {
    const { self, stats, quality, recovering } = this.session;
    const { rtt } = stats.mine;
    $("place-bars").dataset.quality = recovering ? "" : quality;
    const values = self && place(self) && !recovering ? { place: place(self), n: Math.round(rtt) } : null;
    put($("place"), !values ? "" : t(Number.isFinite(rtt) ? "connectedToRtt" : "connectedTo", values));
  }

  // drawFloor shows who speaks, and announces new presenters.
  drawFloor(roster) {
    const people = roster.list();
    const speaking = people.filter((p) => p.speaking).map((p) => p.name);
    put($("speaking"), speaking.length ? t("speaks", { names: speaking.slice(0, 3).join(", ") }) : "");
    const presenters = people.filter((p) => p.identity !== roster.me && pictures(p)[0].screen);
    const started = presenters.find((p) => !this.presenters?.has(p.identity));
    if (started) this.notice(t("presents", { name: started.name }), !this.presenters);
    this.presenters = new Set(presenters.map((p) => p.identity));
  }

  hide() {
    this.gone.abort();
    if (this.controls) this.controls.close();
    clearTimeout(this.drawing);
    document.title = t("product");
    $("meeting").hidden = true;
    this.grid.clear();
    this.applause.clear();
    this.sounds.close();
    this.mutedSpeech.follow(null);
    this.panel.clear();
    this.network.clear();
  }
}
