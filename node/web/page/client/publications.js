// @ts-check
// Makes the publishing connection carry what the model has captured. It decides nothing, and opens and closes no device.
import { Encryption as EncryptionType, Source } from "./messages.js";
import { candidates, EncoderLoad, prefer } from "./codecs.js";
import { isEncryptable } from "./encryption/encryption.js";
import { demanded, describe } from "./encodings.js";

/** @import { Event, InputName } from "../state/model/model.js" */
/** @import { Capture } from "../media/capture.js" */

/**
 * @typedef {object} Stream one codec of a publication
 * @property {RTCRtpTransceiver} transceiver
 * @property {RTCRtpEncodingParameters[]} encodings
 * @property {string} cid
 * @property {string} [codec] of a video
 * @property {Promise<unknown>} configured a sender rejects new parameters until it has applied the previous ones
 */

/**
 * @typedef {object} Publication
 * @property {Stream[]} streams the primary codec, and the backup codec once it has started
 * @property {string} [backup] a codec that has not started yet
 * @property {EncoderLoad} load
 * @property {{width: number, height: number}} size for which its layers were chosen
 * @property {MediaStreamTrack | null} track
 * @property {boolean} muted
 * @property {{sid: string, muted: boolean}} [info] the node's confirmation
 * @property {boolean} confirmed the node has answered every AddTrack request
 */

/** @type {Record<InputName, number>} */
export const SOURCES = { microphone: Source.MICROPHONE, camera: Source.CAMERA, screen: Source.SCREEN_SHARE };

/** In ms, between two samples of the encoders' load. */
const LOAD_INTERVAL = 2000;

/** @param {number} source */
const inputOf = (source) => /** @type {InputName[]} */ (Object.keys(SOURCES)).find((name) => SOURCES[name] === source);

export class Publications {
  /** @type {Map<number, {capture?: Capture, muted: boolean, keep: boolean}>} by source */
  #wanted = new Map();
  /** @type {Map<number, Publication>} by source */
  #published = new Map();
  /** @type {import("./peers.js").Publisher | null} */
  #publisher = null;
  /** Without signalling, tracks can be muted and replaced, but not added or removed. */
  #held = false;
  /** @type {WeakSet<MediaStreamTrack>} tracks that the node has rejected; a screen continues without its audio */
  #rejected = new WeakSet();
  /** @type {string[]} the MIME types that the room allows */
  #enabled = [];
  /** @type {Set<string>} the codecs that a participant could not decode, or that were too slow, during this call */
  #abandoned = new Set();
  #loadTimer = 0;
  #send;
  #dispatch;
  #encryption;

  /**
   * @param {(request: object) => void} send
   * @param {(event: Event) => void} dispatch
   * @param {import("./encryption/encryption.js").Encryption} [encryption]
   */
  constructor(send, dispatch, encryption) {
    this.#encryption = encryption;
    this.#send = send;
    this.#dispatch = dispatch;
  }

  /**
   * @param {InputName} name
   * @param {Capture | undefined} capture
   * @param {{wanted: boolean, allowed: boolean}} input
   */
  set(name, capture, { wanted, allowed }) {
    // A closed camera or microphone keeps its publication, and so returns without a negotiation.
    const keep = allowed && name !== "screen", muted = !wanted || !capture;
    this.#wanted.set(SOURCES[name], { capture, muted, keep });
    if (name === "screen") this.#wanted.set(Source.SCREEN_SHARE_AUDIO, { capture: capture?.audio && { ...capture, track: capture.audio }, muted, keep });
    if (this.#reconcile()) this.#publisher?.negotiate();
  }

  /**
   * @param {import("./peers.js").Publisher | null} publisher of a new session, or null when a session has ended
   * @param {string[]} [enabled] the MIME types that its room allows
   */
  attach(publisher, enabled = []) {
    this.#publisher = publisher;
    this.#enabled = this.#encryption ? enabled.filter(isEncryptable) : enabled;
    clearInterval(this.#loadTimer);
    if (publisher) this.#loadTimer = setInterval(() => this.#published.forEach((p) => this.#sample(p)), LOAD_INTERVAL);
    this.#published.clear();
    this.#held = false;
    this.#reconcile();
    publisher?.negotiate();
  }

  /** @param {boolean} held */
  hold(held) {
    this.#held = held;
    if (this.#reconcile()) this.#publisher?.negotiate();
  }

  /** @returns {boolean} whether a negotiation is needed */
  #reconcile() {
    const pc = this.#publisher?.pc;
    if (!pc || pc.signalingState === "closed") return false;
    let changed = false;
    for (const [source, { capture, muted, keep }] of this.#wanted) {
      const publication = this.#published.get(source);
      if (publication) {
        const { width, height } = publication.size;
        const fits = capture ? capture.width * capture.height === width * height : keep;
        if (fits || this.#held) {
          this.#update(publication, (fits && capture?.track) || null, muted);
          changed = this.#addBackup(pc, source, publication) || changed;
          continue;
        }
        this.#remove(source);
        changed = true;
      }
      if (capture && !this.#held && !this.#rejected.has(capture.track)) {
        changed = this.#add(pc, source, capture, muted) || changed;
      }
    }
    return changed;
  }

  /**
   * @param {RTCPeerConnection} pc
   * @param {number} source
   * @param {Capture} capture
   * @param {boolean} muted
   * @returns {boolean} whether the browser has accepted the track
   */
  #add(pc, source, capture, muted) {
    const { track } = capture, possible = track.kind === "video" ? candidates(source, this.#enabled) : [];
    const codecs = possible.filter((codec) => !this.#abandoned.has(codec) || codec === possible.at(-1));
    const { request, encodings } = describe(source, track.id, capture, codecs);
    const stream = open(pc, source, track, { cid: track.id, codec: codecs[0], encodings }, this.#encryption);
    if (!stream) {
      this.#rejected.add(track);
      const input = inputOf(source);
      if (input) this.#dispatch({ type: "unpublished", input, refused: true });
      return false;
    }
    this.#published.set(source, {
      streams: [stream], backup: codecs[1], load: new EncoderLoad(), track, muted, confirmed: false,
      size: { width: capture.width, height: capture.height },
    });
    this.#announce({ ...request, muted });
    return true;
  }

  /** @param {object} request */
  #announce(request) {
    this.#send({ addTrack: this.#encryption ? { ...request, encryption: EncryptionType.CUSTOM } : request });
  }

  /**
   * Starts the backup codec beside an abandoned one. The node moves each subscriber at a keyframe, and then switches
   * the layers of the old codec off.
   * @param {RTCPeerConnection} pc
   * @param {number} source
   * @param {Publication} publication
   * @returns {boolean} whether it has started
   */
  #addBackup(pc, source, publication) {
    const { streams: [primary], backup: codec, track, info } = publication;
    if (!codec || !this.#abandoned.has(primary.codec ?? "") || !track || !info || this.#held) return false;
    publication.backup = undefined;
    // A track's second sender gets a random ID in the SDP. The node then matches it by kind, if its cid is a new one.
    const cid = `${primary.cid}-${codec}`, { request, encodings } = describe(source, cid, publication.size, [codec]);
    const stream = open(pc, source, track, { cid, codec, encodings }, this.#encryption);
    if (!stream) return false;
    publication.streams.push(stream);
    publication.confirmed = false;
    this.#announce({ ...request, sid: info.sid });
    return true;
  }

  /**
   * @param {Publication} publication
   * @param {MediaStreamTrack | null} track
   * @param {boolean} muted
   */
  #update(publication, track, muted) {
    if (publication.track !== track) {
      publication.track = track;
      Promise.all(publication.streams.map(({ transceiver }) => transceiver.sender.replaceTrack(track))).catch(() => {
        if ([...this.#published.values()].includes(publication)) this.#dispatch({ type: "lost", rejoin: true });
      });
    }
    if (publication.muted === muted) return;
    publication.muted = muted;
    this.#reportMute(publication);
  }

  /** @param {number} source the node learns of its end from the next offer */
  #remove(source) {
    for (const { transceiver } of this.#published.get(source)?.streams ?? []) {
      // Rejecting the first m-line would replace the transport that all the others share (RFC 8843).
      if (transceiver === this.#publisher?.pc.getTransceivers()[0]) transceiver.direction = "inactive";
      else transceiver.stop();
    }
    this.#published.delete(source);
  }

  /** @param {Publication} publication */
  #reportMute({ info, muted }) {
    if (info) this.#send({ mute: { sid: info.sid, muted } });
  }

  /** @param {string} sid */
  #find(sid) {
    const [source = 0, publication] = [...this.#published].find(([, { info }]) => info?.sid === sid) ?? [];
    return { source, publication, input: inputOf(source) };
  }

  /** @param {import("./messages.js").TrackPublishedResponse} response to an AddTrack request */
  confirmed({ cid, track }) {
    const publication = [...this.#published.values()].find((p) => p.streams.some((stream) => stream.cid === cid));
    if (!publication || !track) return;
    publication.info = track;
    publication.confirmed = true;
    if (publication.muted !== track.muted) this.#reportMute(publication);
  }

  /**
   * Confirms a moderator's mute, and declines an unmute, which is the user's decision.
   * @param {{sid: string, muted: boolean}} request
   */
  moderated({ sid, muted }) {
    const { source, publication, input } = this.#find(sid);
    if (!publication) return;
    const before = publication.muted;
    if (input) this.#dispatch({ type: "moderated", input, muted });
    else if (muted) this.#withdraw(source, false);
    if (publication.muted === before && this.#published.has(source)) this.#reportMute(publication);
  }

  /** @param {string} sid a track that the node no longer accepts */
  unpublished(sid) {
    this.#withdraw(this.#find(sid).source, false);
  }

  /** @param {string} cid a track that the node has not accepted */
  refused(cid) {
    for (const [source, publication] of this.#published) {
      const [primary, backup] = publication.streams;
      if (primary.cid === cid) this.#withdraw(source, true);
      if (backup?.cid !== cid) continue;
      publication.streams = [primary];
      publication.confirmed = true;
      backup.transceiver.stop();
      this.#publisher?.negotiate();
    }
  }

  /**
   * @param {number} source
   * @param {boolean} refused
   */
  #withdraw(source, refused) {
    if (!this.#published.has(source)) return;
    const input = inputOf(source), capture = this.#wanted.get(source)?.capture;
    if (capture) this.#rejected.add(capture.track);
    this.#remove(source);
    this.#publisher?.negotiate();
    if (input) this.#dispatch({ type: "unpublished", input, refused });
  }

  /** @param {{trackSid: string, subscribedCodecs: {codec: string, qualities: {quality: number, enabled: boolean}[]}[]}} update */
  demand({ trackSid, subscribedCodecs }) {
    const { publication } = this.#find(trackSid);
    if (!publication) return;
    // The node only asks for the backup codec on behalf of a subscriber who cannot decode the primary one.
    const needed = subscribedCodecs[1]?.qualities.some(({ enabled }) => enabled);
    if (needed && publication.backup) this.#abandon(publication);
    for (const [i, stream] of publication.streams.entries()) {
      const wanted = demanded(stream.encodings, subscribedCodecs[i]?.qualities ?? []);
      configure(stream, ({ encodings }) => encodings.forEach((encoding, j) => Object.assign(encoding, wanted[j])));
    }
  }

  /** @param {Publication} publication */
  async #sample(publication) {
    const { streams: [{ transceiver }], backup, load } = publication;
    if (!backup) return;
    try {
      load.sample([...(await transceiver.sender.getStats()).values()].filter(({ type }) => type === "outbound-rtp"));
    } catch { // the connection has closed
      return;
    }
    if (load.overloaded) this.#abandon(publication);
  }

  /** @param {Publication} publication whose primary codec gives way to the backup for the rest of the call */
  #abandon({ streams: [{ codec }] }) {
    if (codec) this.#abandoned.add(codec);
    const changed = this.#reconcile();
    if (changed) this.#publisher?.negotiate();
  }

  /** Chromium's transforms cannot ask for one themselves. */
  requestKeyframes() {
    for (const stream of [...this.#published.values()].flatMap(({ streams }) => streams)) {
      const encodingOptions = stream.encodings.map(() => ({ keyFrame: true }));
      if (stream.codec) configure(stream, () => {}, { encodingOptions });
    }
  }

  /** Whether the node has not confirmed a track, which a resume would then lose. */
  get pending() { return [...this.#published.values()].some(({ confirmed }) => !confirmed); }

  /** The publishTracks field of a SyncState. */
  get state() { return [...this.#published.values()].map(({ streams: [{ cid }], info }) => ({ cid, track: info })); }

  /** Repeats the requests that may have been lost with the connection. */
  resumed() { this.#published.forEach((publication) => this.#reportMute(publication)); }
}

/**
 * Adds a sender to the connection.
 * @param {RTCPeerConnection} pc
 * @param {number} source
 * @param {MediaStreamTrack} track
 * @param {Pick<Stream, "cid" | "codec" | "encodings">} description
 * @param {import("./encryption/encryption.js").Encryption} [encryption]
 * @returns {Stream | null} null if the browser refuses the track
 */
function open(pc, source, track, description, encryption) {
  let transceiver;
  try {
    const streams = [new MediaStream([track])];
    transceiver = pc.addTransceiver(track, { direction: "sendonly", streams, sendEncodings: description.encodings });
    encryption?.protect(transceiver.sender, track.kind);
  } catch (err) {
    transceiver?.stop();
    console.warn("the browser refused a track", err);
    return null;
  }
  const stream = { ...description, transceiver, configured: Promise.resolve() };
  if (!stream.codec) return stream;
  prefer(transceiver, stream.codec);
  configure(stream, (parameters) => {
    parameters.degradationPreference = source === Source.CAMERA ? "maintain-framerate" : "maintain-resolution";
  });
  return stream;
}

/**
 * @param {Stream} stream
 * @param {(parameters: RTCRtpSendParameters) => void} change
 * @param {object} [options]
 */
function configure(stream, change, options) {
  const { sender } = stream.transceiver;
  stream.configured = stream.configured.then(() => {
    const parameters = sender.getParameters();
    change(parameters);
    return sender.setParameters(parameters, options);
  }).catch((err) => console.warn("the encoder was not configured", err));
}
