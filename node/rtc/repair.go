package rtc

import (
	"slices"

	"maille/relay"
	"maille/relay/rewrite"
)

// Retransmissions may use a fraction repairShare of the bytes sent, enough for three copies of each lost packet at 20%
// loss. A client that requests more either has too much loss for retransmissions to help, or is misbehaving.
const (
	repairShare = 0.6
	repairRate  = repairShare * 1e9 // the leaky bucket uses bytes sent, not nanoseconds, as its clock
	// repairBurst is the maximum accumulated budget in bytes. It covers a keyframe that is lost in one burst.
	repairBurst = 256 << 10
	// repairStart is the initial budget in bytes.
	repairStart = 32 << 10
	// repairSpare is the part of repairBurst that redundant copies may use. The remainder is reserved for NACKs.
	repairSpare = repairBurst - repairStart/2
)

const (
	// A NACK for burstLoss packets or more indicates burst loss rather than random loss, so each packet is sent only
	// once.
	burstLoss = 24
	// If a burst of loss started more than staleLoss nanoseconds ago, as after an outage, a keyframe is smaller than
	// the missing packets and lets the subscriber catch up sooner.
	staleLoss = 1e9
	// Below an RTT of protectRTT nanoseconds, even a late NACK is answered before the video freezes.
	protectRTT = 60e6
)

// answerNacks retransmits packets from the track's ring buffer. Packets that are not in the buffer are sent when they
// arrive.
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
	congested := s.peer.path.pacer.rate.Load() != 0
	for _, seq := range seqs {
		locked(&s.mu, func() {
			encoding, origin, ok := s.out.numbers.Origin(seq)
			if ok && !s.ended && !(congested && s.outdated(seq)) && !s.state().recentlySent.Crossing(seq, now, s.report.RTT) {
				if p := s.track.Lookup(encoding, origin); p != nil {
					s.state().nacksAnswered++
					s.resend(b, seq, p, copies, now)
					p.Release()
				} else {
					s.state().pending.Add(seq, encoding, origin, now)
				}
			}
		})
	}
}

// worthRepairing filters a burst of lost video packets down to those that no keyframe has superseded. If these are
// stale, it requests a keyframe instead and returns nil.
func (s *Subscriber) worthRepairing(now int64, seqs []uint16) []uint16 {
	var stale bool
	locked(&s.mu, func() {
		seqs = slices.DeleteFunc(seqs, s.outdated)
		// A burst that was lost upstream is not in the buffer yet, so the packet before it gives its age.
		stale = len(seqs) >= burstLoss && !s.recent(seqs[0], now) && !s.recent(seqs[0]-1, now)
	})
	if stale {
		s.requestKeyframe()
		return nil
	}
	return seqs
}

// lookup returns the packet that was sent as seq, or nil if it is not in the track's buffer. The caller holds mu, and
// releases the packet.
func (s *Subscriber) lookup(seq uint16) *relay.Packet {
	encoding, origin, ok := s.out.numbers.Origin(seq)
	if !ok {
		return nil
	}
	return s.track.Lookup(encoding, origin)
}

// recent reports whether the packet is in the track's buffer and arrived less than staleLoss ago. The caller holds mu.
func (s *Subscriber) recent(seq uint16, now int64) bool {
	p := s.lookup(seq)
	if p == nil {
		return false
	}
	defer p.Release()
	return now-p.Arrived < staleLoss
}

// outdated reports whether seq precedes the latest keyframe, in which case the decoder does not need it. The caller
// holds mu.
func (s *Subscriber) outdated(seq uint16) bool { return relay.ExtendSeq(s.newest, seq) < s.key }

// resend retransmits p as seq, with redundant copies unless the budget is nearly spent. The caller holds mu.
func (s *Subscriber) resend(b *binding, seq uint16, p *relay.Packet, copies int, now int64) {
	size, sent := s.repairCost(p), int64(s.bytes.Load())
	if !s.state().repair.Take(size, sent, repairRate, repairBurst) {
		s.drops.Add(relay.DropShed)
		return
	}
	o, ok := s.out.numbers.Again(seq, p)
	if !ok {
		return
	}
	s.state().playout.Repaired(now, o.Timestamp)
	s.state().recentlySent.Add(seq, now)
	if b.rtx == 0 && (b.ids.TransportCC != 0 || b.ids.Descriptor != 0 || b.ids.PlayoutDelay != 0 || s.out.svc) {
		return // without RTX, a resent packet must be byte-identical; see sentExtensions
	}
	s.send(&paced{s: s, b: b, p: p, out: o, marker: s.out.marked(p), retransmit: true})
	s.scheduleCopies(b, o, copies-1, now)
}

// protectFrame sends the last packet of a frame twice. A client detects the loss of any other packet immediately, but
// the loss of the last one only when the next frame arrives. That delay plus a round trip causes a visible freeze. The
// caller holds mu.
func (s *Subscriber) protectFrame(b *binding, p *relay.Packet, o rewrite.Out) {
	if s.report.RTT >= protectRTT {
		s.scheduleCopies(b, o, 1, p.Arrived)
	}
}
