package rtc

import (
	"encoding/binary"

	"maille/node/rtc/srtp"
	"maille/relay"
	"maille/relay/layer"
	"maille/relay/packet"
	"maille/relay/rewrite"
	"maille/relay/track"
)

// originBytes is the size of the original sequence number in an RTX packet (RFC 4588 section 4).
const originBytes = 2

// writer holds the header and buffers for one subscriber's packets. It is guarded by Subscriber.mu.
type writer struct {
	header packet.Header
	ids    packet.ExtMap
	dd     []byte // dependency descriptor
}

// counters holds the SRTP rollover counters. Each SSRC must keep the same counter for as long as it is in use.
type counters struct{ media, rtx srtp.Outgoing }

// head fills in the header for a packet, with the sequence number and timestamp from o. in is nil for padding.
func (w *writer) head(c *pathToClient, b *binding, in *relay.Packet, f *frames, o rewrite.Out, marker, delay bool) {
	h := &w.header
	h.Marker, h.PayloadType, h.SSRC, h.Seq, h.Timestamp = marker, b.pt, b.ssrc, o.Seq, o.Timestamp
	h.Descriptor, h.CaptureTime, w.ids = nil, nil, b.ids
	if !delay || in == nil {
		w.ids.PlayoutDelay = 0
	}
	if in != nil {
		if b.redundant(in) {
			h.PayloadType = b.red
		}
		if b.ids.Descriptor != 0 && len(in.Descriptor) > 0 {
			w.dd = f.append(w.dd[:0], in, o.Seq)
			h.Descriptor = w.dd
		}
		h.CaptureTime = in.CaptureTime
	}
	if b.ids.TransportCC != 0 {
		h.TransportCC = uint16(c.next.Add(1))
	}
}

// pad returns the payload with n bytes of padding (RFC 3550 section 5.1), stored after the header in head's backing
// array.
func pad(head, payload []byte, n int) []byte {
	const flag = 0x20
	head[0] |= flag
	p := head[len(head) : len(head)+len(payload)+n]
	clear(p[copy(p, payload):])
	p[len(p)-1] = byte(n)
	return p
}

// The kernel can batch packets of equal size, but browsers split a frame into packets that differ by a byte. Such
// packets are padded to a multiple of sizeStep bytes, which adds less than 1% of traffic. No packet of a multi-packet
// frame is smaller than minAligned, and no packet is padded beyond maxAligned, the largest size that browsers send
// themselves.
const sizeStep, minAligned, maxAligned = 16, 560, 1200

// alignment returns the padding for a video packet. It depends only on the size, because a packet that is retransmitted
// with its original sequence number must have identical bytes.
func alignment(size int) int {
	if size < minAligned || size > maxAligned {
		return 0
	}
	return -size & (sizeStep - 1)
}

// Push is called by the track for each packet of the requested layers.
func (s *Subscriber) Push(p *relay.Packet) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch b := s.bound.Load(); {
	case s.ended || s.filter != nil && s.withholds(p):
	case b == nil:
		s.drops.Add(relay.DropSend)
	default:
		s.forward(b, p)
	}
}

// forward sends p if it belongs to the selected layers. The caller holds mu.
func (s *Subscriber) forward(b *binding, p *relay.Packet) {
	s.wake(p.Arrived)
	if s.peer.ShedLevel() > s.out.shed { // layers return with the next tick, which spreads their keyframes
		s.followShedding(p.Arrived)
	}
	o, why, ok, pad, marker := s.out.pass(p)
	switch {
	case ok:
		seq := relay.ExtendSeq(s.newest, o.Seq)
		// With SVC, a frame starts with its lowest spatial layer.
		key := p.Keyframe && p.FrameStart && p.Spatial == p.Encoding && seq > s.newest
		if key {
			s.key, s.state().keyframeAt = seq, p.Arrived
		}
		if p.FrameStart && s.out.video && seq > s.newest && s.peer.options.adaptsPlayout() {
			s.adaptPlayout(p.Arrived, o.Timestamp)
		}
		s.send(&paced{s: s, b: b, p: p, out: o, marker: marker, key: key})
		s.noteSent(p, o)
		if marker && s.peer.path.protect.Load() {
			s.protectFrame(b, p, o)
		}
	case pad: // otherwise the client would NACK the unused sequence number
		s.drops.Add(why)
		s.send(&paced{s: s, b: b, out: o})
		s.noteSent(p, o)
	case !s.sendRequested(b, p, why):
		s.drops.Add(why)
	}
	if p.Omitted > 0 && s.out.video {
		for o, n := s.out.numbers.SkipOmitted(p); n > 0; n, o.Seq = n-1, o.Seq+1 {
			s.send(&paced{s: s, b: b, out: o})
		}
	}
	s.updateTrack(p.Arrived)
}

// noteSent records a sent packet. A late packet may be one that the client has NACKed. The caller holds mu.
func (s *Subscriber) noteSent(p *relay.Packet, o rewrite.Out) {
	if seq := relay.ExtendSeq(s.newest, o.Seq); seq > s.newest {
		if skipped := seq - s.newest - 1; skipped > 0 && s.newest != 0 {
			s.noteGap(skipped, p.Arrived)
		}
		s.newest = seq
		return
	}
	s.noteGap(-1, p.Arrived)
	s.state().playout.Repaired(p.Arrived, o.Timestamp)
	s.state().recentlySent.Add(o.Seq, p.Arrived)
	s.state().pending.Came(p.Encoding, p.Seq)
}

// sendRequested sends a packet that would otherwise be dropped, if the client has NACKed it. The caller holds mu.
func (s *Subscriber) sendRequested(b *binding, p *relay.Packet, why relay.Drop) bool {
	if s.active == nil || s.active.pending.Len() == 0 || why == relay.DropMuted {
		return false
	}
	seq, ok := s.state().pending.Came(p.Encoding, p.Seq)
	if ok {
		s.resend(b, seq, p, 1, p.Arrived)
	}
	return ok
}

// send writes a packet, or queues it in the pacer. The caller holds mu.
func (s *Subscriber) send(w *paced) {
	w.size, w.class = packetOverhead, s.allocation.class
	if w.p != nil {
		w.size += len(w.p.Payload)
	}
	if s.down.Kind != relay.Video || !s.peer.path.pacer.enqueue(w) {
		s.write(w)
	}
}

// sendPaced writes a packet that was queued in the pacer.
func (s *Subscriber) sendPaced(w *paced) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.ended || s.bound.Load() != w.b: // the codec has changed since it was queued
	case w.retransmit && s.outdated(w.out.Seq):
		s.drops.Add(relay.DropShed)
	default:
		s.write(w)
	}
}

// write encrypts and sends a packet. It returns false if the transport cannot send. The caller holds mu.
func (s *Subscriber) write(out *paced) bool {
	w, b, p := &s.state().writer, out.b, out.p
	room := s.peer.media.Begin()
	if room == nil {
		s.drops.Add(relay.DropSend)
		return false
	}
	defer s.peer.media.End()
	w.head(&s.peer.path, b, p, &s.out.frames, out.out, out.marker, s.delay)
	counter := &b.counters.media
	rtx := out.retransmit && b.rtx != 0 // use RTX (RFC 4588); otherwise resend the identical packet
	if rtx {
		w.header.PayloadType, w.header.SSRC, w.header.Seq = b.rtx, b.rtxSSRC, s.rtxSeq
		s.rtxSeq++
		counter = &b.counters.rtx
	}
	head := packet.AppendHeader(room, &w.header, &w.ids)
	body := head
	if rtx {
		body = binary.BigEndian.AppendUint16(body, out.out.Seq)
	}
	var payload []byte
	ok := p != nil
	if ok {
		if payload, ok = s.out.payload(body, b, p, out.out); !ok {
			s.drops.Add(relay.DropMalformed)
		} else if s.down.CutTrailer && (out.marker || s.out.codec.FrameEnd(p)) { // each SVC layer has its own trailer
			payload = cutTrailer(body, payload, s.out.codec)
		}
	}
	switch {
	case out.silence:
		payload = append(append(head, silences[s.out.codec]...), s.down.Trailer...)[len(head):]
	case !ok:
		payload = pad(head, nil, max(out.padding, 1))
	case rtx:
		payload = append(body, payload...)[len(head):]
	}
	size := len(payload)
	if n := alignment(len(head) + size); n > 0 && s.down.Kind == relay.Video && s.peer.options.PadVideo {
		payload = pad(head, payload, n)
	}
	s.countSent(b, len(payload), out.padding > 0)
	s.peer.media.Send(head, payload, counter)
	switch {
	case !ok:
	case out.retransmit:
		s.resent.Add(1)
	default:
		if s.sent.Add(1) == 1 {
			s.initialSeq = out.out.Seq
			s.peer.reached(StepSent)
		}
		s.bytes.Add(uint64(size))
	}
	return true
}

var _ track.StallSink = (*Subscriber)(nil)

// Stalled is called by the track while the subscriber's layer is silent; see track.StallSink.
func (s *Subscriber) Stalled(running relay.LayerSet, now int64) {
	s.fallBack(running, now, (*layer.Selector).Stalled)
}

// Withdrawn is called by the track before the subscriber's layer stops; see track.StallSink.
func (s *Subscriber) Withdrawn(remaining relay.LayerSet, now int64) {
	s.fallBack(remaining, now, (*layer.Selector).Withdrawn)
}

func (s *Subscriber) fallBack(running relay.LayerSet, now int64, notify func(*layer.Selector, relay.LayerSet, int64)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wake(now)
	if s.out.selector != nil {
		notify(s.out.selector, running, now)
	}
	s.tick(now)
	s.peer.jobs.report.RunAt(min(s.out.deadline(), now+int64(reportTick)))
}
