// @ts-check
// One participant's stay in a room: it makes each attempt to join or resume that its owner asks for, and handles the
// node's messages. It knows nothing of the page, so the load probe and the connection test use it alone.
import { platform } from "../browser/platform.js";
import { notePacket } from "./chatnote.js";
import { DataLine } from "./data.js";
import { DecoderWatch } from "./decoders.js";
import { NODE_FAILURES } from "./failures.js";
import { Action, Outcome, Reason, encodeData } from "./messages.js";
import { Outbox } from "./outbox.js";
import { inAudience, maySendData, mayWritePrivately } from "./participant.js";
import { PeerPair } from "./peerpair.js";
import { Publications } from "./publications.js";
import { Roster } from "./roster.js";
import { noteServerTime } from "./servertime.js";
import { sleep } from "./sleep.js";
import { Refused, Socket, query } from "./socket.js";
import { Stats, worst } from "./stats.js";
import { Subscriptions } from "./subscriptions.js";
import { Watchdog } from "./watchdog.js";

/** @import { Note, Peer } from "./chatnote.js" */
/** @import { DataPacket, DataPacketInit, JoinResponse, SignalRequestInit, SignalResponse } from "./messages.js" */
/** @import { Participant, Quality } from "./participant.js" */
/** @import { Prepared } from "./preparation.js" */

/**
 * A report on the session. It is never changed afterwards.
 * @typedef {object} Room
 * @property {string} name
 * @property {Participant} self
 * @property {ReadonlyMap<string, Participant>} participants by identity, the user first
 * @property {boolean} short participants lacks those of a crowd who only listen; see listAll
 * @property {number} count includes them
 * @property {boolean} recording
 * @property {boolean} recovering the session is not connected
 * @property {boolean} moving the node has sent the user to another room, where they have not arrived yet
 * @property {ReadonlyMap<string, MediaStreamTrack>} media the received tracks, by sid
 * @property {MediaStreamTrack[]} audible the tracks to play
 * @property {ReadonlySet<string>} paused the sids of the videos that the node holds back for lack of bandwidth
 * @property {Quality} quality of the user's connection
 * @property {{rtt: number, protocol: string, up: Flow, down: Flow, quality: Quality}} connection rtt is in ms
 * @property {ReadonlyMap<string, Reception>} reception by track sid
 * @property {number} signalRtt in ms, or 0
 * @property {import("./encryption/status.js").Status} [keys] only in an end-to-end encrypted meeting
 * @property {number} unreadableMessages counts the chat messages of this room that could not be decrypted
 *
 * @typedef {{bitrate: number, loss: number}} Flow in bit/s, and from 0 to 1; NaN until it is measured
 * @typedef {Flow & {width: number, height: number, fps: number, buffer: number, freeze: number}} Reception
 * @typedef {{region: string, node: string, url: string}} NodeInfo
 *
 * @typedef {object} Handlers
 * @property {(event: import("../state/model/model.js").Event) => void} event the owner decides whether to reconnect
 * @property {() => void} changed the session has another Room to report
 * @property {(joined: Participant[], left: Participant[]) => void} arrivals
 * @property {(packet: DataPacket) => void} packet
 * @property {(receipt: import("./outbox.js").Receipt) => void} receipt for a message that deliver has accepted
 * @property {(message: import("./encryption/sealedchat.js").Opened) => void} decrypted a chat message
 * @property {(from: Peer, note: Note) => void} noted its signature is valid; other meetings get notes as packets
 * @property {() => void} measured the statistics are new
 */

/** In ms, in which the participants of a failed node resume. */
const ABSENCE_TIMEOUT = 15_000;
/** In ms after a move, in which the others arrive, perhaps in mid-sentence. */
const GATHERING_TIME = 3000;
/** In ms. An ICE restart shows in the connection's state only once its checks begin. */
const RESTART_DELAY = 300;
const LEAVE = { leave: { reason: Reason.CLIENT_INITIATED, action: Action.DISCONNECT } };
const NO_FEATURES = { sharedAudio: false, fullRoster: false };

const ignore = () => {};

export class Session {
  subscriptions = new Subscriptions();
  /** @type {Map<string, MediaStreamTrack>} by sid */
  media = new Map();
  /** @type {Socket | null} */
  socket = null;
  /** @type {{base: string, since: number, attempt: AbortController} | null} the socket that is being opened */
  opening = null;
  /** Whether the first join has succeeded. */
  begun = false;
  recovering = false;
  ended = false;
  /** @type {PeerPair | null} */
  #peers = null;
  /** @type {JoinResponse | undefined} */
  #terms;
  /** @type {Set<string>} */
  #paused = new Set();
  #recording = false;
  #moving = false;
  /** The node has answered a join, whose peer connections are not up yet. */
  #joining = false;
  #audioOn = true;
  #gatheredAt = 0;
  /** The URL of a node that has confirmed the loss of ours. */
  #witness = "";
  /** @type {Watchdog | undefined} */
  #watchdog;
  #region;
  /** Until the first join. */
  #prepared;
  #outbox;
  #decoders;

  /**
   * @param {object} options
   * @param {string[]} options.bases the URLs of nodes, the wanted one first
   * @param {NodeInfo[]} options.regions all known nodes
   * @param {string} options.token
   * @param {string} [options.region]
   * @param {Partial<Handlers>} [options.on]
   * @param {import("./encryption/encryption.js").Encryption} [options.encryption] the session closes it
   * @param {Prepared} [options.prepared] a socket to the first of the nodes
   */
  constructor({ bases, regions, token, region = "", on, encryption, prepared }) {
    this.#prepared = prepared;
    this.bases = bases;
    this.regions = regions;
    this.token = token;
    this.#region = region;
    this.roster = new Roster(encryption !== undefined);
    /** @type {Handlers} */
    this.on = {
      event: ignore, changed: ignore, arrivals: ignore, packet: ignore, receipt: ignore, decrypted: ignore,
      noted: ignore, measured: ignore, ...on,
    };
    this.data = new DataLine((/** @type {DataPacket} */ packet) => {
      const usable = encryption?.filter(packet) ?? true;
      if (usable) this.on.packet(packet);
    });
    this.#outbox = new Outbox((packet) => this.data.send(packet), (receipt) => this.on.receipt(receipt),
      (first, last) => this.data.withdraw(first, last));
    this.publications = new Publications((request) => this.send(request), (event) => this.on.event(event), encryption);
    this.stats = new Stats(() => this, () => this.media, () => this.on.measured());
    this.#decoders = new DecoderWatch(this);
    this.encryption = encryption;
    if (encryption) encryption.on = this.#encryptionHandlers();
  }

  /** @returns {import("./encryption/encryption.js").Handlers} */
  #encryptionHandlers() {
    return {
      send: (packet) =>
        (this.data.open ? this.data.sendUnnumbered(packet) : this.send({ keyPacket: { packet: encodeData(packet) } })),
      sealed: (id, packets) =>
        (packets ? this.#enqueue(id, packets) : this.on.receipt({ id, delivered: false })),
      opened: (message) => this.on.decrypted(message),
      noted: (from, note) => this.on.noted(from, note),
      changed: () => this.on.changed(),
      keyframe: () => this.publications.requestKeyframes(),
      failed: () => this.on.event({ type: "dismissed", why: { kind: "encryptionFailed" } }),
    };
  }

  /** The key holder must know everyone, and every page can become it. */
  #informEncryption() {
    const encryption = this.encryption, name = this.#terms?.room?.name;
    if (!encryption || name === undefined) return;
    if (this.socket) this.listAll();
    encryption.observe(name, this.roster, this.#joining || !this.recovering);
    encryption.assignVideos((this.media.size > 0 && this.subscriber?.pc.getReceivers()) || [], this.media, this.roster);
  }

  get publisher() { return this.#peers?.publisher; }

  get subscriber() { return this.#peers?.subscriber; }

  get #features() { return this.socket?.features ?? NO_FEATURES; }

  /** @returns {Room} */
  report() {
    const { self, participants, short, count } = this.roster;
    const connection = /** @type {Room["connection"]} */ (this.stats.mine);
    return {
      name: this.#terms?.room?.name ?? "", self, participants, short, count, recording: this.#recording,
      recovering: this.recovering, moving: this.#moving, media: this.media, paused: this.#paused,
      audible: this.subscriptions.audible(this.media), connection, reception: this.stats.pictures,
      quality: /** @type {Quality} */ (worst(self.quality, connection.quality)), signalRtt: this.socket?.rtt ?? 0,
      keys: this.encryption?.status, unreadableMessages: this.encryption?.missed ?? 0,
    };
  }

  /** @param {SignalRequestInit[]} requests are dropped without a socket */
  send(...requests) {
    for (const request of requests) this.socket?.send(request);
  }

  /**
   * Subscribes to exactly these videos.
   * @param {Map<string, import("./subscriptions.js").Size>} sizes by track sid
   */
  watch(sizes) { this.send(...this.subscriptions.watch(sizes)); }

  /** @param {boolean} on false ends every subscription to audio, also in later sessions */
  receiveAudio(on) {
    const { subscriptions } = this, tracks = this.roster.remoteTracks();
    this.#audioOn = on;
    this.send(...subscriptions.receiveAudio(on, tracks), ...subscriptions.hear(tracks, true));
    this.on.changed();
  }

  /** Completes a short roster. */
  listAll() {
    if (!this.roster.short || inAudience(this.roster.self)) return;
    this.roster.short = false;
    this.send({ fullRoster: {} });
    this.on.changed();
  }

  /**
   * Sends a packet that is only of use now.
   * @param {DataPacketInit} packet
   * @returns {boolean} false without a connection
   */
  sendPacket(packet) { return !this.recovering && this.data.send(packet) > 0; }

  /**
   * Sends a message, if necessary after an outage, and reports the outcome with a receipt.
   * @param {string} id
   * @param {DataPacketInit[]} packets
   */
  deliver(id, packets) {
    if (this.encryption) throw new Error("an end-to-end encrypted meeting sends no message in the clear");
    this.#enqueue(id, packets);
  }

  /**
   * Like deliver, for a chat message in an end-to-end encrypted meeting. It also waits for a key.
   * @param {import("./outbox.js").Outgoing} message
   */
  deliverSealed(message) { this.encryption?.write(message); }

  /**
   * Sends a note about private messages, which may get lost.
   * @param {Peer} to
   * @param {Note} note
   */
  sendNote(to, note) {
    if (this.encryption) this.encryption.note(to, note);
    else this.data.sendUnnumbered(notePacket(to, note));
  }

  /**
   * @param {string} id
   * @param {DataPacketInit[]} packets
   */
  #enqueue(id, packets) {
    this.#outbox.add(id, packets);
    this.#flush();
  }

  #flush() {
    if (this.recovering || this.ended) return;
    this.#dropForbidden();
    this.#outbox.flush();
  }

  /** Gives up the messages that the node would reject. */
  #dropForbidden() {
    if (!maySendData(this.roster.self)) this.#outbox.forbid();
    else if (!mayWritePrivately(this.roster.self)) this.#outbox.forbidPrivate();
  }

  /** @param {number} sequence */
  #acknowledge(sequence) {
    this.data.acknowledged = Math.max(this.data.acknowledged ?? 0, sequence);
    this.#outbox.acknowledge(sequence);
  }

  /**
   * Makes one attempt, and throws Refused. It joins if the node cannot resume the session.
   * @param {boolean} resume
   */
  async connect(resume) {
    this.recovering = true;
    this.socket?.close();
    this.socket = null;
    this.#peers?.cancelGrace();
    this.data.hold();
    this.publications.hold(true);
    this.#informEncryption();
    this.on.changed();
    try {
      const resumed = resume && this.#peers && !this.publications.pending && await this.#resume(this.#peers);
      if (!resumed) await this.#start();
    } catch (err) {
      this.#moving = false; // from here on, it is an outage
      if (NODE_FAILURES.includes(Object(err).kind)) this.bases = [...this.bases.slice(1), this.bases[0]];
      this.#informEncryption();
      this.on.changed();
      throw err;
    }
    if (this.ended) return;
    this.begun = true;
    this.recovering = this.#moving = false;
    this.#watchdog ??= new Watchdog(this);
    this.#informEncryption();
    this.#flush();
    this.on.changed();
  }

  /** Gives up a socket that was being opened on a network that has changed. */
  abandonAttempt() {
    if (this.begun) this.opening?.attempt.abort();
  }

  /**
   * Adds the nodes that had not been probed when the user joined, so that the session can fail over to them.
   * @param {NodeInfo[]} regions
   * @param {string[]} bases
   */
  addNodes(regions, bases) {
    this.regions = regions;
    this.bases = [...new Set([...this.bases, ...bases])];
  }

  /**
   * Abandons a node that another one has lost too, and reconnects through that one.
   * @param {string} witness its URL
   */
  failOver(witness) {
    this.#witness = witness;
    if (this.opening) this.opening.attempt.abort();
    else this.socket?.end();
  }

  /**
   * @param {string} [sid] of the session to resume
   * @param {{prepared?: Prepared, request?: Promise<unknown>}} [head] see Socket.open
   */
  async #open(sid, head) {
    if (this.#witness) this.bases = [...new Set([this.#witness, ...this.bases.slice(1), this.bases[0]])];
    this.#witness = "";
    const { base, attempt } = this.opening = {
      base: this.bases[0], since: performance.now(), attempt: new AbortController(),
    };
    /** @type {Socket} */
    const socket = await Socket.open(base, query(this.token, this.#region, sid), {
      message: (/** @type {SignalResponse} */ message) => this.socket === socket && this.#receive(message),
      close: () => this.socket === socket && this.#lost(),
    }, attempt.signal, head).finally(() => { this.opening = null; });
    if (this.ended) {
      socket.close();
      throw new Refused("left", String(Reason.CLIENT_INITIATED));
    }
    this.socket = socket;
    return socket;
  }

  async #start() {
    this.#disconnect();
    try {
      await this.#join();
    } catch (err) {
      if (Object(err).kind === "media" && !this.begun) this.send(LEAVE); // the server then chooses another media node
      this.#disconnect();
      throw err;
    } finally {
      this.#joining = false;
    }
  }

  async #join() {
    const start = performance.now(), prepared = this.#prepared;
    this.#prepared = undefined;
    // Like livekit-client, this does not rely on Firefox to take ICE servers after an offer.
    const early = this.#peers = prepared && !platform.firefox ? this.#createPeers([], prepared.setupTime) : null;
    const socket = await this.#open(undefined, { prepared, request: early?.publisher.propose() });
    const { join, leave } = /** @type {SignalResponse} */ (socket.first);
    if (!join && leave?.action === Action.DISCONNECT) throw new Refused("left", String(leave.reason));
    if (!join?.participant) throw new Refused(leave ? "busy" : "node");
    if (this.#terms && this.#terms.room?.name !== join.room?.name) {
      this.#outbox.forbid(); // what was written for one room must stay out of the next
      this.#gatheredAt = performance.now() + GATHERING_TIME;
    }
    this.#terms = join;
    this.roster.reset(join.participant, join.otherParticipants);
    // A new session is only told when speakers stop whom it has heard, and a companion hears none.
    this.roster.speakers([...this.roster.participants.values()].map(({ sid }) => ({ sid, active: false, level: 0 })));
    this.roster.short = this.#features.fullRoster;
    this.roster.total = (join.room?.numParticipants ?? 0) + 1;
    this.#recording = Boolean(join.room?.activeRecording);
    this.media = new Map();
    this.#paused = new Set();
    this.subscriptions = new Subscriptions();
    this.subscriptions.connected(this.#features);
    this.subscriptions.receiveAudio(this.#audioOn, []);
    this.data.reset();
    this.#outbox.rejoined();
    this.#joining = true;
    this.#informEncryption();
    this.on.changed(); // lets the owner apply the permissions before anything is published, and decline the audio
    this.send(...this.subscriptions.hear(this.roster.remoteTracks(), true));

    early?.configure(join.iceServers);
    const peers = this.#peers = early ?? this.#createPeers(join.iceServers, prepared?.setupTime ?? performance.now() - start);
    peers.publisher.begin();
    this.data.attach(peers.publisher.reliable);
    this.publications.attach(peers.publisher, join.enabledPublishCodecs.map(({ mime }) => mime));
    socket.keepAlive(join.pingInterval, join.pingTimeout);
    await peers.connected();
  }

  /**
   * @param {import("./messages.js").ICEServer[]} iceServers
   * @param {number} setupTime in ms, which the signalling connection has taken
   */
  #createPeers(iceServers, setupTime) {
    return new PeerPair(iceServers, setupTime, {
      send: (request) => this.send(request),
      data: (bytes, reliable) => this.data.receive(bytes, reliable),
      writable: () => this.#flush(),
      lost: (rejoin) => this.#lost(rejoin),
      tracks: (tracks) => {
        this.media = tracks;
        this.#informEncryption();
        this.on.changed();
      },
    }, this.encryption);
  }

  /**
   * @param {PeerPair} peers
   * @returns {Promise<boolean>} whether the node continues the session. If not, it accepts a new join immediately.
   */
  async #resume(peers) {
    const socket = await this.#open(this.roster.self.sid), first = /** @type {SignalResponse} */ (socket.first);
    const { leave, reconnect } = first, { subscriptions, publications } = this;
    if (leave?.action === Action.DISCONNECT) throw new Refused("left", String(leave.reason));
    if (leave) return false;
    this.roster.short = this.#features.fullRoster;
    if (this.roster.short) this.#dropUnconfirmed();
    subscriptions.connected(this.#features);
    if (!reconnect) this.#receive(first);
    socket.keepAlive(this.#terms?.pingInterval, this.#terms?.pingTimeout);
    this.send({
      syncState: {
        ...peers.state, subscription: subscriptions.state, sharedAudio: subscriptions.shared,
        publishTracks: publications.state, datachannelReceiveStates: this.data.states(),
      },
    });
    peers.restart(reconnect?.iceServers ?? []);
    publications.resumed();
    const tracks = this.roster.remoteTracks();
    this.send(...subscriptions.hear(tracks), ...subscriptions.resumed(tracks));
    await sleep(RESTART_DELAY);
    if (socket.ended) throw new Refused("unreachable");
    await peers.connected();
    this.data.resend(reconnect?.lastMessageSeq ?? 0);
    publications.hold(false);
    return true;
  }

  /** Removes those whom a short roster no longer includes after a resume, because they get no updates. */
  #dropUnconfirmed() {
    const { socket, roster } = this, before = roster.others();
    setTimeout(() => {
      if (this.socket !== socket || !roster.short) return;
      // Only an update from the node replaces the attributes.
      const stale = before.filter(({ identity, attributes }) =>
        roster.participants.get(identity)?.attributes === attributes);
      roster.remove(stale.map(({ identity }) => identity));
      this.#rosterChanged([], stale);
    }, ABSENCE_TIMEOUT);
  }

  /** @param {SignalResponse} message */
  #receive(message) {
    const { roster, publications } = this, peers = this.#peers;
    // The node acknowledges an audience's reactions, even while it may send nothing else.
    if (maySendData(roster.self) || inAudience(roster.self)) this.data.retry();
    if (message.pongResp) noteServerTime(message.pongResp);
    else if (message.answer) peers?.answered(message.answer);
    else if (message.offer) peers?.subscriber.offered(message.offer);
    else if (message.mediaSectionsRequirement) peers?.publisher.negotiate();
    else if (message.trickle) peers?.trickled(message.trickle);
    else if (message.trackPublished) publications.confirmed(message.trackPublished);
    else if (message.trackUnpublished) publications.unpublished(message.trackUnpublished.trackSid);
    else if (message.mute) publications.moderated(message.mute);
    else if (message.subscribedQualityUpdate) publications.demand(message.subscribedQualityUpdate);
    else if (message.refreshToken) this.token = message.refreshToken;
    else if (message.keyPacket) this.data.receive(message.keyPacket.packet, false);
    else if (message.dataReceipt) this.#acknowledge(message.dataReceipt.sequence);
    else if (message.requestResponse) this.#responded(message.requestResponse);
    else if (message.leave) this.#dismissed(message.leave);
    else this.#receiveChange(message);
  }

  /** @param {SignalResponse} message one that changes the Room */
  #receiveChange({ update, roomUpdate, speakersChanged, connectionQuality, streamStateUpdate }) {
    if (update) {
      const { joined, left, departures } = this.roster.update(update.participants);
      for (const { identity, removed } of departures) this.encryption?.departed(identity, removed);
      return this.#rosterChanged(joined, left);
    }
    if (roomUpdate) {
      this.#recording = Boolean(roomUpdate.room?.activeRecording);
      this.roster.total = roomUpdate.room?.numParticipants ?? 0;
    } else if (speakersChanged) {
      this.roster.speakers(speakersChanged.speakers);
    } else if (connectionQuality) {
      this.roster.qualities(connectionQuality.updates);
    } else if (streamStateUpdate) {
      const paused = this.#paused = new Set(this.#paused);
      for (const { trackSid, state } of streamStateUpdate.streamStates) paused[state ? "add" : "delete"](trackSid);
    } else {
      return;
    }
    this.on.changed();
  }

  /**
   * @param {Participant[]} joined
   * @param {Participant[]} left
   */
  #rosterChanged(joined, left) {
    const { roster } = this;
    if (inAudience(roster.self)) roster.short = true;
    this.#informEncryption();
    this.#dropForbidden();
    this.send(...this.subscriptions.hear(roster.remoteTracks(), performance.now() < this.#gatheredAt));
    this.on.changed();
    if (joined.length || left.length) this.on.arrivals(joined, left);
  }

  /** @param {import("./messages.js").RequestResponse} response */
  #responded({ reason, message, addTrack }) {
    if (reason === Outcome.OK || reason === Outcome.QUEUED) return;
    console.warn("request refused:", message);
    if (addTrack) this.publications.refused(addTrack.cid);
  }

  /** @param {import("./messages.js").LeaveRequest} request */
  #dismissed({ action, reason }) {
    this.#moving = action === Action.RECONNECT && reason === Reason.MIGRATION;
    this.on.changed();
    if (action === Action.DISCONNECT) this.on.event({ type: "dismissed", why: { kind: "left", text: String(reason) } });
    else this.#lost(action === Action.RECONNECT);
    this.socket?.close(); // fails an attempt that is running
    this.#peers?.failAttempt(new Refused("unreachable"));
  }

  #lost(rejoin = false) {
    if (rejoin) this.socket?.close();
    this.#peers?.failAttempt(new Refused("unreachable"));
    if (!this.ended) this.on.event({ type: "lost", rejoin });
  }

  #disconnect() {
    this.#peers?.close();
    this.socket?.close();
    this.socket = this.#peers = null;
    this.publications.attach(null);
  }

  /** @param {boolean} left the user has left, which the node is told */
  close(left) {
    if (left) this.send(LEAVE);
    this.ended = true;
    this.#prepared?.ws.close();
    this.opening?.attempt.abort();
    this.stats.stop();
    this.#decoders.stop();
    this.#watchdog?.stop();
    this.#peers?.failAttempt(new Refused("left", String(Reason.CLIENT_INITIATED)));
    this.#disconnect();
    this.encryption?.close();
  }
}
