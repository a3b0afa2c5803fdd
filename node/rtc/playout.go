package rtc

import (
	"cmp"
	"time"

	"maille/node/rtc/playout"
	"maille/relay"
)

const (
	// playoutUnit is the resolution of the playout-delay header extension.
	playoutUnit = 10 * time.Millisecond
	// MaxPlayout is the longest delay that fits in the extension's 12 bits.
	MaxPlayout = 0xfff * playoutUnit
)

// Playout limits how long a client buffers video for smooth playback (the playout-delay header extension). The zero
// value lets the delay adapt to the path. Values are rounded up to 10 ms and capped at MaxPlayout. A Max below Min means
// no maximum.
type Playout struct{ Min, Max time.Duration }

// value returns the extension's value for a media kind, or false if the extension is not used.
func (p Playout) value(k relay.Kind) (uint32, bool) {
	if p == (Playout{}) || k != relay.Video {
		return 0, false
	}
	units := func(d time.Duration) uint32 {
		return uint32((min(max(d, 0), MaxPlayout) + playoutUnit - 1) / playoutUnit)
	}
	minUnits, maxUnits := units(p.Min), units(p.Max)
	if maxUnits < minUnits {
		maxUnits = units(MaxPlayout)
	}
	return minUnits<<12 | maxUnits, true
}

// endPlayoutDelay stops sending a configured delay once the client reports a received packet, because the client remembers
// the value. The caller holds mu.
func (s *Subscriber) endPlayoutDelay() {
	h := s.report
	if !s.peer.options.adaptsPlayout() && h.Highest != 0 && s.sent.Load() > 0 && uint16(h.Highest)-s.initialSeq <= uint16(s.newest)-s.initialSeq {
		s.delay = false
	}
}

// adaptsPlayout reports whether package playout chooses the delay. A configured delay takes precedence.
func (o *Options) adaptsPlayout() bool { return o.Libwebrtc && o.Playout == Playout{} }

// adaptPlayout sets the playout delay for a new frame. The extension is not sent until a delay is needed. From then on
// it is in every packet, so that no loss or pause can leave the client with an old value. The caller holds mu.
func (s *Subscriber) adaptPlayout(now int64, timestamp uint32) {
	a := s.state()
	delay := a.playout.Frame(now, timestamp)
	if s.delay = s.delay || delay > playout.Floor; s.delay {
		a.writer.header.PlayoutDelay, _ = Playout{Min: time.Duration(delay)}.value(relay.Video)
	}
}

// initialPlayout returns the extension's value until adaptPlayout sets it.
func (o *Options) initialPlayout() uint32 {
	value, _ := cmp.Or(o.Playout, Playout{Min: playout.Floor}).value(relay.Video)
	return value
}
