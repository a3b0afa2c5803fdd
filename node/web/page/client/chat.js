// Chat as LiveKit apps do it: a text stream on lk.chat (header, chunks, trailer) and, for
// older clients, a copy as a user packet; the page understands both, and shows each message once.
import { Attribute, Operation, Topic } from "./messages.js";

const LEGACY_TOPIC = "lk-chat-topic";
const CHUNK = 15000; // bytes, the size LiveKit clients split at
const MAX_TEXT = 16 << 10; // bytes of one message; longer ones are cut
const MAX_OPEN = 64; // unfinished streams kept
const encoder = new TextEncoder(), decoder = new TextDecoder();

/**
 * Returns the packets of a message, in order.
 * @param {import("./outbox.js").Outgoing} message
 * @param {number} now
 */
export function write({ id, text, file = "", to = [], toHosts = false, confirm = false }, now) {
  const bytes = encoder.encode(text);
  const attributes = {
    ...file && { [Attribute.CHAT_FILE]: file }, ...toHosts && { [Attribute.CHAT_TO_HOSTS]: "true" },
    ...confirm && { [Attribute.CHAT_CONFIRM]: "true" },
  };
  const packets = [{
    streamHeader: {
      streamId: id, timestamp: now, topic: Topic.CHAT, mimeType: "text/plain", totalLength: bytes.length,
      attributes, textHeader: { operationType: Operation.CREATE },
    },
  }];
  for (let at = 0, index = 0; at < bytes.length; at += CHUNK, index++) {
    packets.push({ streamChunk: { streamId: id, chunkIndex: index, content: bytes.subarray(at, at + CHUNK) } });
  }
  packets.push({ streamTrailer: { streamId: id } });
  const legacy = { id, timestamp: now, message: text, ignoreLegacy: true };
  packets.push({ user: { payload: encoder.encode(JSON.stringify(legacy)), topic: LEGACY_TOPIC } });
  const destinationIdentities = to.map(({ identity }) => identity);
  return to.length ? packets.map((packet) => ({ ...packet, destinationIdentities })) : packets;
}

// Reader turns received packets into messages.
export class Reader {
  constructor() {
    this.open = new Map(); // stream id to what has arrived of it
    this.seen = new Set(); // ids shown
  }

  // read takes a DataPacket and returns an Incoming message (see state/chat.js) or null.
  read(packet) {
    const from = packet.participantIdentity, readers = new Set(packet.destinationIdentities).size;
    if (packet.streamHeader) return this.header(packet.streamHeader, from, readers);
    if (packet.streamChunk) return this.chunk(packet.streamChunk, from);
    if (packet.streamTrailer) return this.trailer(packet.streamTrailer, from);
    if (packet.chatMessage) return this.legacy(packet.chatMessage, from, readers);
    if (packet.user && packet.user.topic === LEGACY_TOPIC) {
      try {
        const m = JSON.parse(decoder.decode(packet.user.payload));
        // ignoreLegacy means that the same text also arrives as a stream.
        return m.ignoreLegacy ? null : this.legacy(m, from, readers);
      } catch {
        return null;
      }
    }
    return null;
  }

  header(h, from, readers) {
    // A client gets compressed streams only if it announces support for them.
    if (h.topic !== Topic.CHAT || !h.textHeader || h.compression !== 0) return null;
    if (this.open.size >= MAX_OPEN) this.open.delete(this.open.keys().next().value);
    const stream = { header: h, readers, size: 0, parts: [] };
    if (h.inlineContent) {
      stream.parts.push(h.inlineContent);
      return this.finish(stream, from);
    }
    this.open.set(`${from}/${h.streamId}`, stream);
    return null;
  }

  chunk(c, from) {
    const stream = this.open.get(`${from}/${c.streamId}`);
    if (stream && stream.size < MAX_TEXT) {
      stream.parts[c.chunkIndex < 1000 ? c.chunkIndex : 999] = c.content;
      stream.size += c.content.length;
    }
    return null;
  }

  trailer(t, from) {
    const key = `${from}/${t.streamId}`, stream = this.open.get(key);
    this.open.delete(key);
    return stream && !t.reason ? this.finish(stream, from) : null;
  }

  finish({ header, readers, parts }, from) {
    const bytes = new Uint8Array(parts.reduce((n, p) => n + p.length, 0));
    let at = 0;
    parts.forEach((p) => { bytes.set(p, at); at += p.length; });
    const text = decoder.decode(bytes.subarray(0, MAX_TEXT));
    const edit = header.textHeader.operationType === Operation.UPDATE;
    return this.once({
      id: header.streamId, from, text, timestamp: header.timestamp, edited: edit, readers,
      file: header.attributes[Attribute.CHAT_FILE], toHosts: header.attributes[Attribute.CHAT_TO_HOSTS] === "true",
      confirm: readers > 0 && header.attributes[Attribute.CHAT_CONFIRM] === "true",
    });
  }

  legacy(m, from, readers) {
    if (typeof m.message !== "string" || m.deleted) return null;
    return this.once({
      id: String(m.id || ""), from, text: m.message.slice(0, MAX_TEXT),
      timestamp: Number(m.timestamp) || 0, edited: Boolean(m.editTimestamp), readers,
    });
  }

  once(m) {
    const key = `${m.from}/${m.id}`;
    // A copy that asks for a confirmation again shows that the last one was lost.
    if (m.id && this.seen.has(key) && !m.edited && !m.confirm) return null;
    this.seen.add(key);
    return m.text.trim() ? m : null;
  }
}
