// One session: makes each attempt to join or resume that the model asks for, and handles the messages of the node.
import { Action, Outcome, ParticipantState, Reason, Target } from "./messages.js";
import { Socket, Refused, query } from "./socket.js";
import { Publisher, Subscriber } from "./peers.js";
import { Roster } from "./roster.js";
import { DataLine } from "./data.js";
import { DecoderWatch } from "./decoders.js";
import { isLost } from "./disconnection.js";
import { Publications } from "./publications.js";
import { NODE_FAILURES } from "../state/model/connection.js";
import { Outbox } from "./outbox.js";
import { noteServerTime, serverTime } from "./servertime.js";
import { Stats, worst } from "./stats.js";
import { Subscriptions } from "./subscriptions.js";
import { Watchdog } from "./watchdog.js";
import { HAND, Tempo, readReaction, writeReaction } from "../floor.js";
import { STOPPED, readStatus } from "../transcript.js";
import { fromServer, partOf } from "../webinar.js";
import * as chat from "./chat.js";

const MEDIA_TIMEOUT = 15000; // ms for both peer connections to come up
const GRACE = 3000; // ms that a peer connection may be disconnected and silent before we act
const ABSENCE_TIMEOUT = 15000; // ms in which the participants of a failed node resume
const GATHERING_TIME = 3000; // ms after a move in which the others arrive, perhaps in mid-sentence

export class Session {
  // bases are the URLs of nodes, the wanted one first; regions all that are known. on has event(event) for the model,
  // change(), came(joined, left), chat(message), reaction(identity, name), media(),
  // reactionTotals(counts), serverMessage(topic, payload), moved(), measured(), transcribed(identity, segments).
  constructor({ bases, regions, token, region, on }) {
    Object.assign(this, { token, region, on });
    this.regions = regions;
    this.bases = bases;
    this.recording = false;
    this.transcription = STOPPED;
    this.roster = new Roster();
    this.media = new Map(); // MediaStreamTracks by track sid
    this.paused = new Set(); // track sids that the node holds back for want of bandwidth
    this.subscriptions = new Subscriptions();
    this.chat = new chat.Reader();
    this.data = new DataLine((packet) => this.packet(packet));
    this.outbox = new Outbox((packet) => this.data.send(packet), (message) => on.chat({ ...message, from: this.roster.me }));
    this.publications = new Publications((r) => this.send(r), on.event);
    this.tempo = new Tempo();
    this.stats = new Stats(() => this, () => this.media, () => on.measured());
    this.decoders = new DecoderWatch(this);
    this.begun = false; // the first join has worked
    this.recovering = false;
    this.moving = false; // the node has sent the user to another room, where they have not arrived yet
    this.ended = false;
  }

  send(...requests) { for (const request of requests) this.socket?.send(request); }

  // connect makes one attempt, and throws Refused. It joins if the node cannot resume the session.
  async connect(resume) {
    this.recovering = true;
    this.socket?.close();
    this.socket = null;
    this.grace = null;
    this.data.hold();
    this.publications.hold(true);
    try {
      if (!(resume && this.publisher && !this.publications.pending && await this.resume())) await this.start();
    } catch (err) {
      this.moving = false; // from here on, it is an outage
      this.elsewhere(err);
      throw err;
    }
    if (this.ended) return;
    this.begun = true;
    this.recovering = this.moving = false;
    this.watchdog ??= new Watchdog(this);
    this.flush();
  }

  async start() {
    this.dropLine();
    try {
      await this.join();
    } catch (err) {
      // The server then chooses another media node.
      if (err.kind === "media" && !this.begun) this.send({ leave: { reason: 1, action: Action.DISCONNECT } });
      this.dropLine();
      throw err;
    }
  }

  // abandonAttempt gives up a socket that was being opened on a network that has changed.
  abandonAttempt() { if (this.begun) this.opening?.attempt.abort(); }

  // addNodes adds the nodes that had not been probed when the user joined, so that the session can fail over to them.
  addNodes(regions, bases) {
    this.regions = regions;
    this.bases = [...new Set([...this.bases, ...bases])];
  }

  // elsewhere tries the next node if that can help.
  elsewhere(err) {
    if (NODE_FAILURES.includes(err.kind)) this.bases.push(this.bases.shift());
  }

  // failOver abandons a node that the node at base has lost too, and reconnects through base.
  failOver(base) {
    this.witness = base;
    if (this.opening) this.opening.attempt.abort();
    else this.socket.end();
  }

  async join() {
    const began = performance.now(), socket = await this.open();
    const { join, leave } = socket.first;
    if (!join && leave) throw leave.action === Action.DISCONNECT ? new Refused("left", String(leave.reason)) : new Refused("busy");
    if (!join) throw new Refused("node");
    const moved = this.terms && this.terms.room?.name !== join.room?.name;
    this.terms = join;
    if (moved) this.forgetRoom();
    this.sid = join.participant.sid;
    this.roster.reset(join.participant, join.otherParticipants);
    this.roster.short = socket.features.fullRoster;
    this.roster.total = (join.room?.numParticipants ?? 0) + 1;
    this.recording = Boolean(join.room?.activeRecording);
    this.transcription = STOPPED;
    this.media.clear();
    this.paused.clear();
    this.subscriptions = new Subscriptions();
    this.subscriptions.connected(socket.features);
    this.send(...this.subscriptions.hear(this.roster.remoteTracks()));
    this.data.reset();
    this.outbox.rejoined();
    this.on.change(); // applies the permissions before anything is published
    this.connectPeers(join.iceServers, performance.now() - began);
    socket.keepAlive(join.pingInterval, join.pingTimeout);
    await this.up();
  }

  // forgetRoom keeps the messages that were written for one room out of the next.
  forgetRoom() {
    this.outbox.forbid();
    this.chat = new chat.Reader();
    this.gatheredAt = performance.now() + GATHERING_TIME;
    this.on.moved();
  }

  async open(resume) {
    if (this.witness) this.bases = [...new Set([this.witness, ...this.bases.slice(1), this.bases[0]])];
    this.witness = null;
    this.opening = { base: this.bases[0], since: performance.now(), attempt: new AbortController() };
    const socket = await Socket.open(this.bases[0], query(this.token, this.region, resume), {
      message: (m) => this.socket === socket && this.receive(m),
      close: () => this.socket === socket && this.lost(),
    }, this.opening.attempt.signal).finally(() => { this.opening = null; });
    if (this.ended) {
      socket.close();
      throw new Refused("left", "1");
    }
    this.socket = socket;
    return socket;
  }

  connectPeers(iceServers, setupMs) {
    const send = (r) => this.send(r);
    const publisher = new Publisher(iceServers, send, (s) => this.publisher === publisher && this.peerState(s), setupMs);
    const subscriber = new Subscriber(iceServers, send, (s) => this.subscriber === subscriber && this.peerState(s),
      (tracks) => this.arrived(tracks), (bytes, reliable) => this.data.receive(bytes, reliable));
    this.publisher = publisher;
    this.subscriber = subscriber;
    this.data.attach(publisher.reliable);
    publisher.reliable.onopen = () => this.flush();
    // A node that ends the session closes the channel too, and its reason may arrive later.
    publisher.reliable.onclose = () => setTimeout(() => this.publisher === publisher && this.lost(true), GRACE);
    this.publications.attach(publisher, this.terms.enabledPublishCodecs.map(({ mime }) => mime));
  }

  peersUp() {
    return [this.publisher, this.subscriber].every((p) => p && p.pc.connectionState === "connected") && !this.publisher.restarting;
  }

  // up waits until the peer connections are connected.
  up() {
    if (this.peersUp()) return Promise.resolve();
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => settle(new Refused("media")), MEDIA_TIMEOUT);
      const settle = (err) => {
        clearTimeout(timer);
        this.waiter = null;
        if (err) reject(err);
        else resolve();
      };
      this.waiter = settle;
    });
  }

  peerState(state) {
    if (this.peersUp()) this.grace = null;
    if (this.waiter) {
      if (this.peersUp()) this.waiter();
      else if (state === "failed") this.waiter(new Refused("media"));
    } else if (state === "failed") {
      this.lost();
    } else if (state === "disconnected") {
      this.grace = Symbol();
      for (const { pc } of [this.publisher, this.subscriber]) this.awaitRecovery(pc, this.grace);
    }
  }

  // awaitRecovery reports a lost connection, unless that grace period has been cancelled or replaced.
  async awaitRecovery(pc, grace) {
    const lost = await isLost(pc, () => new Promise((resolve) => setTimeout(resolve, GRACE)));
    if (!lost || this.grace !== grace) return;
    this.grace = null;
    this.lost();
  }

  arrived(tracks) {
    this.media = tracks;
    this.on.media();
  }

  receive(m) {
    if (this.socket.features.dataReceipts && (this.may.talk || partOf(this.self) === "audience")) this.data.retry();
    if (m.pongResp) return noteServerTime(m.pongResp); // several arrive each second, and none needs a redraw
    if (m.answer) this.publisher.answered(m.answer).then(() => this.peerState());
    else if (m.offer) this.subscriber.offered(m.offer);
    else if (m.mediaSectionsRequirement) this.publisher.negotiate();
    else if (m.trickle) this.trickled(m.trickle);
    else if (m.update) this.updated(m.update.participants);
    else if (m.roomUpdate) this.roomUpdated(m.roomUpdate.room);
    else if (m.trackPublished) this.publications.confirmed(m.trackPublished);
    else if (m.leave) this.told(m.leave);
    else if (m.mute) this.publications.moderated(m.mute);
    else if (m.speakersChanged) this.roster.speakers(m.speakersChanged.speakers);
    else if (m.connectionQuality) this.roster.qualities(m.connectionQuality.updates);
    else if (m.streamStateUpdate) this.streams(m.streamStateUpdate.streamStates);
    else if (m.subscribedQualityUpdate) this.publications.demand(m.subscribedQualityUpdate);
    else if (m.refreshToken) this.token = m.refreshToken;
    else if (m.trackUnpublished) this.publications.unpublished(m.trackUnpublished.trackSid);
    else if (m.requestResponse) this.responded(m.requestResponse);
    else if (m.dataReceipt) this.acknowledged(m.dataReceipt.sequence);
    this.on.change();
  }

  roomUpdated(room) {
    this.recording = Boolean(room?.activeRecording);
    this.roster.total = room?.numParticipants ?? 0;
  }

  // listAll completes a short roster.
  listAll() {
    if (!this.roster.short || partOf(this.self) === "audience") return;
    this.roster.short = false;
    this.send({ fullRoster: {} });
  }

  responded({ reason, message, addTrack }) {
    if (reason === Outcome.OK || reason === Outcome.QUEUED) return;
    console.warn("request refused:", message);
    if (addTrack) this.publications.refused(addTrack.cid);
  }

  acknowledged(sequence) {
    this.data.acknowledged = Math.max(this.data.acknowledged, sequence);
    this.outbox.acknowledge(sequence);
  }

  trickled({ candidateInit, target }) {
    let init;
    try {
      init = JSON.parse(candidateInit);
    } catch {
      return;
    }
    if (init && init.candidate) (target === Target.SUBSCRIBER ? this.subscriber : this.publisher).candidate(init);
  }

  updated(infos) {
    const { joined, left } = this.roster.update(infos);
    if (partOf(this.self) === "audience") this.roster.short = true;
    if (!this.may.talk) this.outbox.forbid();
    this.send(...this.subscriptions.hear(this.roster.remoteTracks(), performance.now() < this.gatheredAt));
    if (joined.length || left.length) this.on.came(joined, left);
    this.on.media();
  }

  streams(states) {
    for (const { trackSid, state } of states) {
      if (state) this.paused.add(trackSid);
      else this.paused.delete(trackSid);
    }
  }

  packet(packet) {
    const status = readStatus(packet), { transcription } = packet;
    if (status) {
      this.transcription = status;
      this.on.change();
    }
    if (transcription) this.on.transcribed(transcription.transcribedParticipantIdentity, transcription.segments);
    const message = this.chat.read(packet);
    if (message) this.on.chat({ ...message, timestamp: serverTime() });
    const topic = packet.user?.topic ?? "", payload = fromServer(packet, topic);
    if (payload && topic) this.on.serverMessage(topic, payload);
    else if (payload?.type === "reactionTotals") this.on.reactionTotals(payload.data);
    if (packet.user && !packet.user.topic) this.reacted(packet.participantIdentity, readReaction(packet.user.payload));
  }

  reacted(from, name) {
    if (name && this.roster.people.has(from) && this.tempo.allows(from, performance.now())) this.on.reaction(from, name);
  }

  // react sends a reaction and returns whether that worked.
  react(name) {
    const from = this.roster.me;
    if (!this.tempo.allows(from, performance.now())) return true;
    if (this.recovering || !this.data.send({ participantIdentity: from, user: { payload: writeReaction(name) } })) return false;
    this.on.reaction(from, name);
    return true;
  }

  // raise raises or lowers the hand. The node sends the change to everybody, also to us.
  raise(up) {
    this.send({ updateMetadata: { attributes: { [HAND]: up ? new Date(serverTime()).toISOString() : "" } } });
  }

  get self() { return this.roster.people.get(this.roster.me); }

  get may() {
    const p = this.self && this.self.permission;
    return { raise: !p || p.canUpdateMetadata, talk: !p || p.canPublishData };
  }

  get quality() { return worst(this.self?.quality, this.stats.mine.quality); }

  // say queues a chat message, and returns false if too many are waiting.
  say(text) {
    const queued = this.outbox.add(crypto.getRandomValues(new Uint32Array(3)).join("-"), text, serverTime());
    this.flush();
    return queued;
  }

  flush() {
    if (this.recovering || this.ended) return;
    if (this.may.talk) this.outbox.flush(Date.now());
    else this.outbox.forbid();
    if (!this.socket.features.dataReceipts) this.acknowledged(this.data.sequence); // an older node sends none
  }

  // watch subscribes to exactly these videos, given as sizes by track sid.
  watch(sizes) { this.send(...this.subscriptions.watch(sizes)); }

  told({ action, reason }) {
    this.moving = action === Action.RECONNECT && reason === Reason.MIGRATION;
    if (action === Action.DISCONNECT) this.on.event({ type: "dismissed", why: { kind: "left", text: String(reason) } });
    else this.lost(action === Action.RECONNECT);
    this.socket?.close(); // fails an attempt that is running
    this.waiter?.(new Refused("unreachable"));
  }

  lost(rejoin = false) {
    if (rejoin) this.socket?.close();
    this.waiter?.(new Refused("unreachable"));
    if (!this.ended) this.on.event({ type: "lost", rejoin });
  }

  // resume returns whether the node goes on with the session. If not, it takes a new join at once.
  async resume() {
    const socket = await this.open(this.sid);
    const { leave, reconnect } = socket.first;
    if (leave) {
      if (leave.action === Action.DISCONNECT) throw new Refused("left", String(leave.reason));
      return false;
    }
    this.roster.short = socket.features.fullRoster;
    if (this.roster.short) this.dropUnconfirmed();
    this.subscriptions.connected(socket.features);
    if (!reconnect) this.receive(socket.first);
    socket.keepAlive(this.terms.pingInterval, this.terms.pingTimeout);
    const { offer, answer } = this.subscriber.last || {};
    this.send({
      syncState: {
        offer, answer, subscription: this.subscriptions.state, publishTracks: this.publications.state,
        sharedAudio: this.subscriptions.shared, datachannelReceiveStates: this.data.states(),
        dataChannels: [
          ...[this.publisher.reliable, this.publisher.lossy].map((c) => ({ label: c.label, id: c.id || 0, target: Target.PUBLISHER })),
          ...[...this.subscriber.channels.values()].map((c) => ({ label: c.label, id: c.id, target: Target.SUBSCRIBER })),
        ],
      },
    });
    if (reconnect) for (const p of [this.publisher, this.subscriber]) p.configure(reconnect.iceServers);
    this.publisher.negotiate(true);
    this.publications.resumed();
    const tracks = this.roster.remoteTracks();
    this.send(...this.subscriptions.hear(tracks), ...this.subscriptions.resumed(tracks));
    await new Promise((resolve) => setTimeout(resolve, 300)); // an ICE restart shows in the state only once checks begin
    if (socket.ended) throw new Refused("unreachable");
    await this.up();
    this.data.resend(reconnect ? reconnect.lastMessageSeq : 0);
    this.publications.hold(false);
    return true;
  }

  // dropUnconfirmed removes those whom a short roster no longer includes after a resume, because they get no updates.
  dropUnconfirmed() {
    const { socket, roster } = this, before = roster.list();
    setTimeout(() => {
      if (this.socket !== socket || !roster.short) return;
      const stale = before.filter((person) => roster.people.get(person.identity) === person);
      this.updated(stale.map(({ sid }) => ({ sid, state: ParticipantState.DISCONNECTED })));
      this.on.change();
    }, ABSENCE_TIMEOUT);
  }

  dropLine() {
    for (const p of [this.publisher, this.subscriber]) if (p) p.close();
    if (this.socket) this.socket.close();
    this.socket = this.publisher = this.subscriber = null;
    this.publications.attach(null);
  }

  // close ends the session. If the user has left, it tells the node.
  close(left) {
    if (left) this.send({ leave: { reason: 1, action: Action.DISCONNECT } });
    this.ended = true;
    this.grace = null;
    this.stats.stop();
    this.decoders.stop();
    this.watchdog?.stop();
    this.waiter?.(new Refused("left", "1"));
    this.dropLine();
  }
}
