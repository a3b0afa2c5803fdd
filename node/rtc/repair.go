package rtc

import (
	"slices"

	"maille/relay"
	"maille/relay/rewrite"
)

// Retransmissions may take repairShare of the bytes sent, which is three copies at 20% loss. A client that
// asks for more is lossy beyond what they help, or lies.
const (
	repairShare = 0.6
	repairRate  = repairShare * 1e9 // the bucket's clock counts bytes sent, not nanoseconds
	// repairBurst in bytes is saved up at most: a keyframe lost in a burst.
	repairBurst = 256 << 10
	// repairStart in bytes is there before anything was sent.
	repairStart = 32 << 10
	// repairSpare is the part of repairBurst that redundant copies may take. The rest is for requests.
	repairSpare = repairBurst - repairStart/2
)

const (
	// A request for burstLoss packets or more is no random loss, so each is sent only once.
	burstLoss = 24
	// If such a burst began more than staleLoss nanoseconds ago, as after an outage, a keyframe is smaller
	// than the missing packets and brings the viewer up to date sooner.
	staleLoss = 1e9
	// Below a round trip of protectRTT nanoseconds, even a late request is answered before the video freezes.
	protectRTT = 60e6
)

// answerNacks repairs from the track's ring. What is not there is sent when it comes.
func (s *Subscriber) answerNacks(now int64, seqs []uint16) {
	b := s.bound.Load()
	if b == nil {
		return
	}
	copies := int(s.peer.path.copies.Load())
	if len(seqs) >= burstLoss {
		if s.down.Kind == relay.Video {
			seqs = s.worthRepairing(now, seqs)
		}
		copies = 1
	}
	narrow := s.peer.path.pacer.rate.Load() != 0
	var rtt int64
	if r := s.report.Load(); r != nil {
		rtt = r.RTT
	}
	for _, seq := range seqs {
		s.mu.Lock()
		encoding, origin, ok := s.out.numbers.Origin(seq)
		if ok && !s.ended && !(narrow && s.outdated(seq)) && !s.state().settled.Crossing(seq, now, rtt) {
			if p := s.track.Lookup(encoding, origin); p != nil {
				s.resend(b, seq, p, copies, now)
				p.Release()
			} else {
				s.state().pending.Add(seq, encoding, origin, now)
			}
		}
		s.mu.Unlock()
	}
}

// worthRepairing returns those of a burst of lost video packets that a keyframe has not replaced. If these
// are stale, it requests a keyframe and returns none.
func (s *Subscriber) worthRepairing(now int64, seqs []uint16) []uint16 {
	s.mu.Lock()
	seqs = slices.DeleteFunc(seqs, s.outdated)
	stale := len(seqs) >= burstLoss && !s.recent(seqs[0], now)
	s.mu.Unlock()
	if stale {
		s.requestKeyframe()
		return nil
	}
	return seqs
}

// recent reports whether the track holds the packet, for less than staleLoss. The caller holds mu.
func (s *Subscriber) recent(seq uint16, now int64) bool {
	encoding, origin, ok := s.out.numbers.Origin(seq)
	if !ok {
		return false
	}
	p := s.track.Lookup(encoding, origin)
	if p == nil {
		return false
	}
	defer p.Release()
	return now-p.Arrived < staleLoss
}

// outdated numbers are before the newest keyframe, which a decoder can do without. The caller holds mu.
func (s *Subscriber) outdated(seq uint16) bool { return s.keyed && int16(seq-s.key) < 0 }

// resend sends p in the place of seq, with further copies unless the budget is nearly spent. The
// caller holds mu.
func (s *Subscriber) resend(b *binding, seq uint16, p *relay.Packet, copies int, now int64) {
	size, sent := float64(len(p.Payload)), int64(s.bytes.Load())
	if !s.state().repair.Take(size, sent, repairRate, repairBurst) {
		s.drops.Add(relay.DropShed)
		return
	}
	o, ok := s.out.numbers.Again(seq, p)
	if !ok {
		return
	}
	s.state().settled.Add(seq, now)
	if b.rtx == 0 && (b.ids.TransportCC != 0 || b.ids.Descriptor != 0 || b.ids.PlayoutDelay != 0 || s.out.svc) {
		return // it might not be the very same packet: see sentExtensions
	}
	for n := 1; ; n++ {
		s.send(&paced{s: s, b: b, p: p, out: o, marker: s.out.marked(p), again: true})
		if n >= copies || b.rtx == 0 || !s.state().repair.Take(size, sent, repairRate, repairSpare) {
			return
		}
	}
}

// protectFrame sends the last packet of a frame a second time. A client notices other losses at once, but
// this one only at the next frame, and that delay plus a round trip is a visible freeze. The caller holds mu.
func (s *Subscriber) protectFrame(b *binding, p *relay.Packet, o rewrite.Out) {
	r := s.report.Load()
	if b.rtx != 0 && r != nil && r.RTT >= protectRTT && s.state().repair.Take(float64(len(p.Payload)), int64(s.bytes.Load()), repairRate, repairSpare) {
		s.send(&paced{s: s, b: b, p: p, out: o, marker: true, again: true})
	}
}
