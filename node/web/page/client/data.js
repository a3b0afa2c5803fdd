// Data packets. Reliable ones have numbers, so that after a lost connection the other
// side gets each missed packet once.
import { encodeData, decodeData } from "./messages.js";

const KEPT = 64; // acknowledged packets kept for a resume
const RECENT = 10000; // ms; receivers still recognize packets of this age as duplicates
const RECEIPT_TIMEOUT = 2000; // ms; replication takes up to three of the nodes' 400 ms ticks

export class DataLine {
  constructor(onPacket) {
    this.onPacket = onPacket;
    this.reset();
  }

  // reset starts new numbers, for a new session.
  reset() {
    this.sequence = 0;
    this.acknowledged = 0;
    this.sent = [];
    this.heldAfter = null; // the last number sent before hold
    this.last = new Map(); // last number read, by the sender's sid
  }

  attach(channel) { this.channel = channel; }

  get open() { return Boolean(this.channel) && this.channel.readyState === "open"; }

  send(packet) {
    if (!this.open) return 0;
    const sequence = ++this.sequence, bytes = encodeData({ ...packet, sequence });
    this.sent.push({ sequence, bytes, at: performance.now() });
    while (this.sent.length > KEPT && this.sent[0].sequence <= this.acknowledged) this.sent.shift();
    if (this.heldAfter === null) this.channel.send(bytes);
    return sequence;
  }

  // sendUnnumbered sends a packet that is neither acknowledged nor repeated.
  sendUnnumbered(packet) {
    if (this.open) this.channel.send(encodeData(packet));
  }

  // withdraw stops repeating packets that the node rejects, because it could accept them once a host allows it again.
  withdraw(first, last) { this.sent = this.sent.filter(({ sequence }) => sequence < first || sequence > last); }

  // hold keeps new packets until resend, because they would overtake those that the node has missed.
  hold() { this.heldAfter ??= this.sequence; }

  // resend repeats all packets after the last one that the node has. 0 means none or unknown, so it repeats the recent and the unacknowledged ones.
  resend(last) {
    const after = Math.min(last || this.acknowledged, this.heldAfter ?? Infinity);
    this.heldAfter = null;
    if (!this.open) return;
    for (const { sequence, bytes, at } of this.sent) {
      if (sequence > after || !last && performance.now() - at < RECENT) this.channel.send(bytes);
    }
  }

  // retry repeats the packets without a receipt. The node accepts none that follows a lost one.
  retry() {
    const waiting = this.sent.filter(({ sequence }) => sequence > this.acknowledged), now = performance.now();
    if (!waiting.length || now - waiting[0].at < RECEIPT_TIMEOUT || !this.open || this.heldAfter !== null || this.channel.bufferedAmount) return;
    for (const packet of waiting) {
      packet.at = now;
      this.channel.send(packet.bytes);
    }
  }

  receive(bytes, reliable) {
    let packet;
    try {
      packet = decodeData(bytes);
    } catch (err) {
      console.warn("data packet not understood", err);
      return;
    }
    if (reliable && packet.sequence && packet.participantSid) {
      if (packet.sequence <= (this.last.get(packet.participantSid) || 0)) return;
      this.last.set(packet.participantSid, packet.sequence);
    }
    this.onPacket(packet);
  }

  // states returns the last packet received from each sender, for a resume.
  states() {
    return [...this.last].map(([publisherSid, lastSeq]) => ({ publisherSid, lastSeq }));
  }
}
