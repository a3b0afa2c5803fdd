// @ts-check
// The way into a call. Every entry module, app.js or that of a feature, creates one Lobby, which starts the calls.
import { memory } from "./browser/storage.js";
import { Call } from "./call.js";
import { Preparation } from "./client/preparation.js";
import { order } from "./client/regions.js";
import { failure, t } from "./i18n.js";
import { isOpenInTab } from "./media/audiotab.js";
import { isGranted } from "./media/capture.js";
import { Controller } from "./media/controller.js";
import { playCue } from "./media/cues.js";
import { UNNAMED, chooseCompanion } from "./state/companion.js";
import { chosenRegion, editFields, initialLobby, measureRegions, showForm, submitForm } from "./state/lobby.js";
import { loadPreferences, storePreferences } from "./state/preferences.js";
import { Store, observeStores } from "./state/store.js";
import { callView } from "./ui/call/screen.js";
import { lobbyView } from "./ui/lobby.js";
import { draw, focus, mount } from "./ui/render.js";

/** @import { Fields, LobbyState } from "./state/lobby.js" */
/** @import { Failure } from "./state/model/model.js" */

/**
 * @typedef {Fields & {region: string}} Choice what the user has entered in the form
 *
 * @typedef {object} Admission
 * @property {string} token
 * @property {import("./client/encryption/encryption.js").Encryption} [encryption] for an end-to-end encrypted meeting
 * @property {import("./client/filetransfer.js").FileStore} [files] for the chat's attachments
 * @property {string} [room] identifies the meeting, if the form does not
 * @property {string} [title] defaults to the room name
 * @property {string} [invitation] a link with which others can join; without one, the page offers none
 * @property {import("./media/controller.js").Call["renew"]} [renew] for a token that no longer works after an outage
 *
 * @typedef {object} Extension what an entry module supplies
 * @property {Partial<Choice>} wish the form's initial values
 * @property {(keyof Fields)[]} editable the fields that the user can and must fill in
 * @property {() => import("./ui/lobby.js").LobbyParts} [lobbyParts] is a view
 * @property {() => string} [room] what Admission.room will be
 * @property {(choice: Choice, signal: AbortSignal) => Promise<Admission | null>} admit may take minutes, during which
 *   the preview continues; null cancels the join. The signal aborts if the user does.
 * @property {(call: Call) => import("./call.js").Feature | undefined} [started] called when the user has entered
 * @property {(why: Failure | null, call: Call) => void} [ended] replaces the return to the form; why is null if the
 *   user has left
 * @property {(raised: boolean) => Promise<unknown>} [raiseHand] for tokens that cannot update their own attributes
 * @property {(value: string) => Promise<unknown>} [markCompanion] the same, for the attribute of a companion
 * @property {(call: Call) => Promise<unknown>} [startSubtitles]
 * @property {(message: {id: string, identity: string}, file?: string) => Promise<unknown>} [deleteMessage] the user's
 *   own, or anyone's for a moderator; file is the ID of its attachment
 */

const REMEMBERED = /** @type {const} */ (["name", "room"]);
const DEVICES = /** @type {const} */ (["camera", "microphone"]);
/** In ms. A join takes less even on a slow mobile network. */
const OVERDUE_DELAY = 4000;

/** @extends {Store<LobbyState>} */
export class Lobby extends Store {
  /** @type {Call | undefined} */
  call;
  #extension;
  #preparation = new Preparation();
  /** Of the last join. */
  #attempt = new AbortController();
  #overdueTimer = 0;

  /**
   * The form stays hidden until show is called.
   * @param {Extension} extension
   */
  constructor(extension) {
    const controller = new Controller(), { wish, editable } = extension;
    const [name, room] = REMEMBERED.map((field) => wish[field] || (memory.get(field) ?? ""));
    const fields = { name, room, token: wish.token ?? "" };
    super(initialLobby({ fields, editable, devices: controller.report(), wantedRegion: wish.region ?? "" }));
    this.#extension = extension;
    this.controller = controller;
    controller.observe({
      changed: () => this.set({ devices: controller.report() }),
      notice: (key, label) => this.set({ deviceNotice: t(key, { label }) }),
    });
    addEventListener("focus", () => this.#checkTabs());
    addEventListener("pagehide", () => this.cancel());
    observeStores(() => this.#prepare());
    document.addEventListener("visibilitychange", () => this.#prepare());
    /** Resolves when every region has been probed. */
    this.measured = measureRegions(this);
    mount(/** @type {HTMLElement} */ (document.getElementById("call")), () =>
      [lobbyView(this, extension.lobbyParts), callView(this.call)]);
    Object.assign(globalThis, { maille: this }); // for the browser's console, and for the browser tests
  }

  /**
   * Shows the form, and opens the devices that the browser already allows. Others wait for a click, so that users know
   * why they are asked.
   * @param {string} [message]
   * @param {boolean} [failed] the message is an error
   */
  show(message = "", failed = false) {
    const { controller } = this, { fields, editable } = this.state;
    document.title = `${t("product")} – ${t("joinTitle")}`;
    this.update(showForm, message, failed);
    const { companion, companionOnlyIn } = loadPreferences(this.#room);
    if (companionOnlyIn) storePreferences(this.#room, { companionOnlyIn: "" }); // the form promises no audio
    controller.dispatch({ type: "companion", on: companion !== "" });
    controller.dispatch({ type: "preview", shown: true });
    for (const input of DEVICES) {
      isGranted(input).then((granted) => granted && controller.dispatch({ type: "granted", input }));
    }
    this.#checkTabs();
    focus(message ? "join-title" : REMEMBERED.find((field) => editable.includes(field) && !fields[field]) ?? "go");
  }

  hide() {
    this.cancel();
    this.set({ shown: false });
    this.controller.dispatch({ type: "preview", shown: false });
  }

  /** Only the user can turn them on again. */
  turnOffDevices() {
    for (const input of DEVICES) this.controller.dispatch({ type: "want", input, on: false });
  }

  /** @param {boolean} on "I am in the meeting room" */
  chooseCompanion(on) {
    this.controller.dispatch({ type: "companion", on });
    if (on) this.controller.dispatch({ type: "want", input: "camera", on: false });
    this.set({ deviceNotice: "" });
    this.#storeCompanion();
    // While the page connects, the form is still shown, and the call has already read the preferences.
    this.call?.update(chooseCompanion, on);
  }

  #storeCompanion() {
    const on = this.controller.state.companion, wasOn = loadPreferences(this.#room).companion !== "";
    if (on !== wasOn) storePreferences(this.#room, { companion: on ? UNNAMED : "", companionOnlyIn: "" });
  }

  /** @param {typeof DEVICES[number]} input */
  deviceLabel(input) { return this.controller.device(input)?.label; }

  /**
   * Plays a tone, unless the user has turned them off.
   * @param {import("./state/call.js").Cue} name
   */
  cue(name) {
    const { sounds, speakerMuted } = loadPreferences(this.#room);
    if (sounds && !speakerMuted) playCue(name, this.controller);
  }

  get #room() { return this.#extension.room?.() ?? this.state.fields.room.trim(); }

  /** @param {Partial<Fields>} changes */
  edit(changes) {
    this.update(editFields, changes);
    if ("room" in changes) this.#checkTabs();
  }

  /** @param {string | undefined} name of the user's account. Without one, they enter a name. */
  fixName(name) {
    const { editable } = this.state, others = editable.filter((field) => field !== "name");
    if (name === undefined && editable.includes("name")) return;
    this.set({ editable: name === undefined ? ["name", ...others] : others });
    this.edit({ name: name ?? memory.get("name") ?? "" });
  }

  /** @param {string} name that the user has taken during a call, for this form and for later visits */
  rename(name) {
    this.edit({ name });
    memory.set("name", name);
  }

  async #checkTabs() {
    this.set({ otherTab: await isOpenInTab(this.#room) });
  }

  /** Returns the nodes to connect to, for the region that is chosen now. */
  nodes() {
    const { nodes, wantedRegion } = this.state, { url, region = wantedRegion } = chosenRegion(this.state) ?? {};
    return { bases: order(url, location.origin, nodes), regions: nodes, region };
  }

  /** Keeps a socket open to the node that a click on Join would use, while the user can see the form. */
  #prepare() {
    const wanted = this.state.shown && !this.call && !document.hidden && chosenRegion(this.state)?.rtt;
    this.#preparation.follow(wanted ? this.nodes().bases[0] : "");
  }

  /** Joins, unless a field is missing. */
  async submit() {
    if (this.state.joining) return;
    this.update(submitForm);
    const { fields, editable, missing } = this.state;
    if (missing) return focus(missing);
    const choice = { name: fields.name.trim(), room: fields.room.trim(), token: fields.token.trim() };
    for (const field of REMEMBERED) if (editable.includes(field)) memory.set(field, choice[field]);
    this.#storeCompanion(); // the user can have entered the room's name after their choice
    if (!("RTCPeerConnection" in window)) return this.show(t("noWebRTC"), true);
    const { signal } = this.#attempt = new AbortController();
    this.#expectAnswer();
    try {
      const admission = await this.#extension.admit({ ...choice, region: this.nodes().region }, signal);
      if (signal.aborted) admission?.encryption?.close();
      else if (admission) this.#start(choice.room, admission);
      else this.set({ joining: false });
    } catch (err) {
      if (!signal.aborted) this.show(failure(err), true);
    }
  }

  #expectAnswer() {
    clearTimeout(this.#overdueTimer);
    this.#overdueTimer = setTimeout(() => this.set({ overdue: true }), OVERDUE_DELAY);
    this.set({ overdue: false });
  }

  /** Gives up a join that has not entered the call yet. Whatever the server answers later is ignored. */
  cancel() {
    if (!this.state.joining) return;
    this.#attempt.abort();
    this.set({ joining: false });
    this.call?.leave();
    focus("go");
  }

  /**
   * @param {string} room
   * @param {Admission} admission
   */
  #start(room, admission) {
    this.call?.leave();
    this.#expectAnswer();
    // The user can change the region while they wait to be admitted.
    const extension = this.#extension, nodes = { ...this.nodes(), prepared: this.#preparation.take(admission.token) };
    const call = this.call = new Call({ room, admission, nodes, extension, controller: this.controller });
    this.#prepare();
    call.subscribe(({ entered }, before) => entered && !before.entered && this.set({ shown: false, joining: false }));
    call.join(admission.renew, (why) => {
      this.call = undefined;
      draw();
      if (!call.state.entered) this.show(why ? failure(why) : "", true);
      else if (extension.ended) extension.ended(why, call);
      else this.show(why ? failure(why) : t("left1"));
    });
    this.measured.then(() => {
      call.session.addNodes(this.state.nodes, order(nodes.bases[0], location.origin, this.state.nodes));
    });
  }
}
