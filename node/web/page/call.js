// @ts-check
// One call, from the click on Join to its end. It connects the client, the devices and the window to the call's state,
// and carries out the state's effects. It decides nothing.
import { deleteOwnMessage } from "./client/chathistory.js";
import { Attribute } from "./client/messages.js";
import { Session } from "./client/session.js";
import { t } from "./i18n.js";
import { CallAudio } from "./media/audio.js";
import { chime, playCue } from "./media/cues.js";
import { initialCall } from "./state/call.js";
import { CallStore } from "./state/callstore.js";
import { receiveMessage } from "./state/chat.js";
import { deleteMessage } from "./state/chatdeletion.js";
import { ChatFiles } from "./state/chatfiles.js";
import { followHistory } from "./state/chathistory.js";
import { UNNAMED } from "./state/companion.js";
import { receiveNote, settleMessage } from "./state/delivery.js";
import { Demo } from "./state/demo.js";
import { Inbox } from "./state/inbox.js";
import { followLinks } from "./state/links.js";
import { INPUTS } from "./state/model/inputs.js";
import { notify, reportDevice } from "./state/notices.js";
import { loadPreferences, savePreferences, storePreferences } from "./state/preferences.js";
import { observeConnection } from "./state/problems.js";
import { react } from "./state/reactions.js";
import { announceArrivals, devicesChanged, roomChanged } from "./state/room.js";
import { resumeSubtitles } from "./state/subtitles.js";
import { keepDrafts, pendingInChat } from "./state/unsent.js";
import { catchDrops } from "./ui/call/filedrop.js";
import { FloatingWindow } from "./ui/call/floating.js";
import { connectWindow, setFullScreen } from "./ui/call/window.js";
import { confirmed } from "./ui/dialogs.js";
import { saveFile } from "./ui/download.js";
import { drawAfterEvent, focus } from "./ui/render.js";

/** @import { Participant } from "./client/participant.js" */
/** @import { Admission, Extension } from "./lobby.js" */
/** @import { Effect } from "./state/call.js" */

/**
 * @typedef {object} Feature what an entry module adds to a running call
 * @property {() => import("./ui/call/screen.js").CallParts} [parts] is a view
 * @property {(participant: Participant) => import("./ui/call/people.js").Action[]} [actions]
 * @property {(topic: string, payload: any) => void} [serverMessage] receives the JSON that the server sends to the room
 * @property {() => void} [leave] replaces the action of the Leave button
 */

/** In ms. The sizes of the videos settle over a few steps, as when a panel opens, and only the last are requested. */
const WATCH_DELAY = 20;

export class Call extends CallStore {
  /** @type {Feature | undefined} from when the user has entered */
  feature;
  #ended;
  #watchTimer = 0;

  /**
   * @param {object} options
   * @param {string} options.room as the user has entered it
   * @param {Admission} options.admission
   * @param {Omit<ConstructorParameters<typeof Session>[0], "token">} options.nodes
   * @param {Extension} options.extension
   * @param {import("./media/controller.js").Controller} options.controller
   */
  constructor({ room, admission, nodes, extension, controller }) {
    const ended = new AbortController(), { token, encryption } = admission;
    const session = new Session({ ...nodes, token, encryption });
    const meeting = {
      id: admission.room || room, title: admission.title || room, invitation: admission.invitation ?? "",
    };
    const preferences = loadPreferences(meeting.id);
    if (controller.state.companion) preferences.companion ||= UNNAMED; // the lobby's choice, if the storage is blocked
    const start = { meeting, room: session.report(), devices: controller.report(), preferences };
    super(initialCall(start, Boolean(extension.markCompanion)), (effect) => this.#run(effect), ended.signal);
    this.#ended = ended;
    this.session = session;
    this.extension = extension;
    this.controller = controller;
    this.audio = new CallAudio(this, controller);
    this.floating = new FloatingWindow(this);
    const consoleURL = document.documentElement.dataset.console;
    this.demo = consoleURL === undefined ? undefined : new Demo(this, session, consoleURL);
    this.files = admission.files && new ChatFiles(this, admission.files, saveFile);
    if (this.state.companion.applied) session.receiveAudio(false);
    this.#connectSession();
    this.#connectController();
    connectWindow(this);
    catchDrops(this);
    keepDrafts(this);
    followLinks(this, session);
    this.subscribe((state, before) => {
      savePreferences(meeting.id, state.preferences, before.preferences);
      if (state.entered && !before.entered) this.feature = extension.started?.(this);
    });
  }

  /**
   * @param {Admission["renew"]} renew
   * @param {(why: import("./state/model/model.js").Failure | null) => void} onEnd why is null if the user has left
   */
  join(renew, onEnd) {
    this.controller.join({
      session: this.session, renew,
      ended: (why) => {
        clearTimeout(this.#watchTimer);
        this.#ended.abort();
        if (why && this.state.entered) this.#forgetSpeakerMute();
        onEnd(why);
      },
    });
  }

  #connectSession() {
    const { session, controller } = this;
    followHistory(this, session);
    const inbox = new Inbox(this, (topic, payload) => this.feature?.serverMessage?.(topic, payload));
    session.on = {
      event: (event) => controller.dispatch(event),
      changed: () => this.update(roomChanged, session.report()),
      arrivals: (joined, left) => this.update(announceArrivals, joined, left),
      packet: (packet) => inbox.receive(packet),
      decrypted: (message) => this.update(receiveMessage, message),
      noted: (from, note) => this.update(receiveNote, from, note),
      receipt: (receipt) => this.update(settleMessage, receipt),
      measured: () => this.update((state) => {
        roomChanged(state, session.report());
        observeConnection(state, [...session.stats.sent?.values() ?? []], controller.track("microphone"));
      }),
    };
  }

  #connectController() {
    const { controller } = this;
    controller.observe({
      changed: () => this.update(devicesChanged, controller.report()),
      notice: (key, label) => this.update(reportDevice, key, label),
    }, this.signal);
    // A button must never contradict its device, not even until the next draw.
    this.subscribe(({ devices: { inputs } }, { devices: { inputs: before } }) => {
      if (INPUTS.some((input) => inputs[input].wanted !== before[input].wanted)) drawAfterEvent();
    });
  }

  /** @param {Effect} effect */
  #run(effect) {
    const { session, controller } = this;
    switch (effect.type) {
      case "device": return controller.dispatch(effect.event);
      case "deliver": return session.deliver(effect.id, effect.packets);
      case "deliverSealed": return session.deliverSealed(effect.message);
      case "note": return session.sendNote(effect.to, effect.note);
      case "decide": return session.encryption?.decide(effect.decision);
      case "attributes": return session.send({ updateMetadata: { attributes: effect.attributes } });
      case "listAll": return session.listAll();
      case "takeAudio": return this.audio.take();
      case "releaseAudio": return this.audio.release();
      case "receiveAudio": return session.receiveAudio(effect.on);
      case "markCompanion": return this.#markCompanion(effect.value);
      case "resumeSubtitles": return resumeSubtitles(this, this.startSubtitles);
      case "cue": return playCue(effect.name, controller);
      case "chime": return chime(controller);
      case "focus": return focus(...effect.ids);
      case "fullScreen": return setFullScreen(effect.on);
      case "watch":
        if (!this.state.entered) return session.watch(this.state.stage.sizes);
        this.#watchTimer ||= setTimeout(() => {
          this.#watchTimer = 0;
          session.watch(this.state.stage.sizes);
        }, WATCH_DELAY);
    }
  }

  /** @param {string} value of the attribute. The state retries, and notifies the user if that does not help. */
  #markCompanion(value) {
    const { markCompanion } = this.extension;
    if (markCompanion) markCompanion(value).catch((err) => console.info("the companion attribute was not set", err));
    else this.#run({ type: "attributes", attributes: { [Attribute.COMPANION]: value } });
  }

  /** The mute survives a reload, but must not reach the next call on the same link. */
  #forgetSpeakerMute() { storePreferences(this.state.meeting.id, { speakerMuted: false }); }

  /** Asks for a transcription of the room, or is undefined if the page cannot. */
  get startSubtitles() {
    const start = this.extension.startSubtitles;
    return start && !this.state.room.keys ? () => start(this) : undefined;
  }

  parts() { return this.feature?.parts?.() ?? {}; }

  /** @param {string} name of a reaction */
  react(name) { react(this, this.session, name); }

  /**
   * @param {import("./state/chat.js").Message} message
   * @param {string} room in which the user has chosen it
   */
  deleteMessage(message, room) {
    return this.attempt(() => deleteMessage(this, {
      message: this.extension.deleteMessage ?? (({ id }) => deleteOwnMessage(this.session, id)),
      file: (id) => this.files?.store.remove(id),
    }, message, room));
  }

  /** The Leave button, for which a feature may have a question. */
  async requestLeave() {
    if (this.feature?.leave) return this.feature.leave();
    const pending = () => pendingInChat(this.state);
    const agreed = !pending().length || await confirmed(t("leaveUnsent"), t("leaveUnsentHint"), t("leave"), pending);
    if (agreed && !this.signal.aborted) this.leave();
  }

  leave() {
    this.controller.dispatch({ type: "leave" });
    this.#forgetSpeakerMute();
  }

  /** Without the clipboard, the user can read the link. */
  async copyInvitation() {
    const { invitation } = this.state.meeting;
    try {
      await navigator.clipboard.writeText(invitation);
      this.update(notify, t("copied"));
    } catch {
      this.update(notify, invitation);
    }
  }
}
