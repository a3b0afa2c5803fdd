// @ts-check
// What the service adds to a running call: the invitation, and the controls of hosts and co-hosts.
import { chime, cue } from "../../web/page/media/cues.js";
import { byId, fold, keepingFocus } from "../../web/page/dom.js";
import { t } from "../../web/page/i18n.js";
import { Source } from "../../web/page/client/messages.js";
import { hasRoomMicrophone } from "../../web/page/roommicrophone.js";
import { mayPublish, microphoneOff } from "../../web/page/client/roster.js";
import { put } from "../../web/page/tile.js";
import { reachable } from "../../web/page/toolbar.js";
import { partOf } from "../../web/page/webinar.js";
import { POLL_INTERVAL, POLL_TIMEOUT, sleep } from "./client/api.js";
import { titleOf } from "./state/format.js";
import { Groups } from "./groups/groups.js";
import { HostPanel } from "./hostpanel.js";
import { openInvitation } from "./ui/invitation.js";
import { Polls } from "./polls/polls.js";
import { InterruptionAlert } from "./recordingnotices.js";
import { Removals } from "./removals.js";
import { describeRestrictions } from "./restrictions.js";
import { GUIDE } from "./state/context.js";
import { mount } from "./sidepanel.js";
import { WaitingRoom } from "./waitingroom.js";
import { Feedback, box, button, confirmed, hint } from "./widgets.js";

/** @typedef {import("../../web/page/meeting.js").Meeting} Call */

/**
 * @typedef {object} State the response of the route /state
 * @property {import("./client/api.js").Meeting} meeting
 * @property {boolean} locked
 * @property {boolean} [screening] new guests need approval although the link is open
 * @property {boolean} screen_share
 * @property {boolean} [webinar]
 * @property {boolean} [chat_history]
 * @property {string} [chat] who may write
 * @property {import("./waitingroom.js").Visitor[]} waiting
 * @property {import("./waitingroom.js").Visitor[]} [removed]
 */

/** @typedef {(route: string, body?: object) => Promise<void>} Command sends a host's command, then refreshes the state */

export class InCall {
  #client;
  #call;
  #panel;
  #waitingRoom;
  #removals;
  #restrictions = Object.assign(hint(""), { id: "restrictions" });
  #moderation;
  #interruption;
  #speech;
  #groups;
  #polls;
  /** @type {State} */
  #state;
  /** Counts state requests, so that a late response cannot undo a newer one. */
  #refreshes = 0;
  /** @type {string} "host", "cohost" or "" */
  #role;

  /**
   * @param {import("./state/context.js").MeetingContext} context
   * @param {Call} call
   */
  constructor({ client, meeting, session, signal }, call) {
    this.#client = client;
    this.#call = call;
    this.#speech = session.speech;
    this.#role = call.session.self.role;
    this.#state = { meeting, locked: false, screen_share: true, waiting: [] };

    /** @type {Command} */
    const command = async (route, body) => {
      await client.post(route, body);
      await this.#refresh();
    };
    const feedback = new Feedback();
    this.#panel = new HostPanel(session, command);
    this.#waitingRoom = new WaitingRoom(command, feedback, () => call.aside("people"), () => cue("knock", call.controller));
    this.#removals = new Removals(feedback, (id, name) => command("/readmit", { ids: [id] }).then(() => call.notice(t("readmitDone", { name }))));
    this.#moderation = box("moderation stack tight", feedback.root, this.#waitingRoom.root, this.#removals.root, box("row fill",
      feedback.button(t("muteAll"), { id: "mute-all", className: "small", icon: "mic-off" }, () => this.#send("/mute", { all: true }, t("mutedAll"))),
      feedback.button(t("lowerAll"), { id: "lower-all", className: "small", icon: "hand" }, () => this.#send("/lower", { all: true }, t("loweredAll")))));
    this.#removals.root.after(this.#restrictions);

    this.#interruption = new InterruptionAlert(() => chime(call.controller));
    mount(call, "cards-extra", this.#interruption.root);
    mount(call, "people-extra", this.#moderation);
    mount(call, "cards-extra", this.#waitingRoom.alert);
    mount(call, "tools-extra", this.#panel.toggle);
    mount(call, "meeting", this.#panel.root);
    this.#groups = new Groups(client, call);
    this.#polls = new Polls(client, call);
    mount(call, "more-extra", button(t("invite"), { id: "invite", icon: "add" }, () => {
      fold(byId("more-menu"));
      openInvitation(this.#state.meeting, client);
    }));
    mount(call, "more-extra", button(t("guide"), { icon: "info" }, () => { open(GUIDE, "_blank", "noopener"); }));
    signal.addEventListener("abort", () => call.leave(), { signal: call.signal });
    if (call.session.self.attributes["maille.attendance"]) call.notice(t("attendanceNotice"), true);
    this.draw();
    this.#poll();
  }

  /**
   * @param {string} topic
   * @param {any} payload
   */
  serverMessage(topic, payload) {
    if (topic === "maille.groups") this.#groups.announced(payload);
    if (topic === "maille.polls") this.#polls.announced();
  }

  /** Whether the meeting has participants in other rooms than the user's. */
  get inGroups() { return this.#groups.open; }

  get handRaised() { return Boolean(this.#call.session.self.hand); }

  get state() { return this.#state; }

  async #poll() {
    const { signal, session } = this.#call;
    while (!signal.aborted) {
      if (this.#role && !session.recovering) await this.#refresh(); // feed.js explains why
      await sleep(POLL_INTERVAL, signal);
    }
  }

  async #refresh() {
    const turn = ++this.#refreshes;
    // The call itself reports a lost connection, and the next poll tries again.
    const state = await this.#client.request("GET", "/state", { timeout: POLL_TIMEOUT }).catch(() => null);
    if (!state || turn !== this.#refreshes || this.#call.signal.aborted) return;
    this.#state = state;
    this.#interruption.update(state.interrupted_recording ?? ""); // a node of an earlier release sends none
    this.#call.title = titleOf(state.meeting);
    this.draw();
  }

  /**
   * @param {string} route
   * @param {object} body
   * @param {string} confirmation
   */
  async #send(route, body, confirmation) {
    await this.#client.post(route, body);
    this.#call.notice(confirmation);
  }

  draw() {
    const { self, recording, transcription } = this.#call.session;
    if (self.role !== this.#role) this.#call.notice(t(self.role ? "youAreCohost" : "youAreNotCohost"));
    this.#role = self.role;
    keepingFocus(() => {
      for (const part of [this.#moderation, this.#panel.toggle, this.#panel.root]) part.hidden = !this.#role;
      this.#waitingRoom.draw(this.#role ? this.#state.waiting : []);
      this.#removals.draw(this.#state.removed ?? []);
      put(this.#restrictions, describeRestrictions(this.#state));
      this.#restrictions.hidden = !this.#restrictions.textContent;
      this.#panel.draw(this.#state, recording, transcription);
      this.#groups.draw();
      this.#polls.draw();
    }, () => reachable(byId("people").hidden ? "people-toggle" : "people-search"));
    this.#call.grid.floating.draw(); // it mirrors the knock
  }

  /**
   * Lists what the user may do to a participant. The server checks each action again.
   * @param {import("../../web/page/participants.js").Person} person
   */
  actions(person) {
    const { identity, name, role } = person;
    const { self, transcription } = this.#call.session;
    if (!this.#role) return [];
    /** @type {import("../../web/page/participants.js").Action[]} */
    const actions = [];
    /** @type {(label: string, route: string, on?: boolean) => unknown} */
    const offer = (label, route, on) => actions.push({
      label: t(label), direct: route === "/floor",
      run: () => this.#send(route, { identity, on }, t(`${label}Done`, { name })),
    });
    const other = identity !== self.identity, shared = hasRoomMicrophone(person);
    if (other && !microphoneOff(person)) offer("muteOne", "/mute");
    if (other && person.hand) offer("lowerOne", "/lower");
    const running = transcription.state !== "stopped";
    const separates = running ? transcription.roomMicrophones : this.#speech?.room_microphones;
    if (separates) offer(shared ? "unmarkShared" : "markShared", "/room-microphone", !shared);
    const { interpreter } = person;
    if (!person.phone) offer(interpreter ? "unmakeInterpreter" : "makeInterpreter", "/interpreter", !interpreter);
    if (!other) return actions;
    const hasFloor = mayPublish(person, Source.MICROPHONE);
    if (!role && !interpreter && partOf(self)) offer(hasFloor ? "takeFloor" : "giveFloor", "/floor", !hasFloor);
    if (!role && !person.phone && hasFloor) {
      const allowed = mayPublish(person, Source.SCREEN_SHARE);
      offer(allowed ? "forbidScreen" : "allowScreen", "/screen", !allowed);
    }
    if (role === "host" || role === this.#role) return actions;
    if (this.#role === "host" && !person.phone) offer(role ? "demote" : "promote", "/cohost", !role);
    const held = t(this.#state.chat_history ? "holdDoneShared" : "holdDone", { name });
    const hold = () => this.#send("/hold", { identity, name }, held).then(() => this.#refresh());
    const remove = async () => {
      if (await confirmed(t("removeQuestion", { name }), t("removeConsequence"), t("remove"))) await this.#send("/remove", { identity, name }, t("removeDone", { name }));
    };
    return [...actions, { label: t("hold"), run: hold }, { label: t("remove"), run: remove, danger: true }];
  }
}
