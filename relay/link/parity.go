package link

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"maille/relay/link/fec"
	"maille/relay/link/path"
	"maille/relay/wire"
)

// parity is a session's forward error correction. It protects the datagrams that contain video or repairs. Audio cannot
// wait for parity, and has its own redundancy (audiocopies.go). Inside QUIC, parity only uses the part of the congestion
// window that video leaves free.
//
// The encoder and the decoder are allocated on first use.
type parity struct {
	accepted       bool          // the peer decodes parity in direct datagrams
	acceptedInQUIC bool          // the peer decodes parity in DATAGRAM frames
	ratioBits      atomic.Uint64 // the policy's result, as math.Float64bits

	policy  fec.Policy   // accessed only by the maintain goroutine
	encoder *fec.Encoder // accessed only by the bundler

	mu      sync.Mutex // guards decoder, because each transport has its own reader
	decoder *fec.Decoder
}

// active reports whether parity is sent with direct datagrams, or else inside QUIC.
func (p *parity) active(direct bool) bool { return p.ratio() > 0 && p.accepts(direct) }

func (p *parity) accepts(direct bool) bool { return p.acceptedInQUIC || direct && p.accepted }

func (p *parity) ratio() float64 { return math.Float64frombits(p.ratioBits.Load()) }

// tuneParity adapts the amount of parity. It runs once per probe interval.
func (s *Session) tuneParity(now int64) {
	c := &s.counters
	ratio := s.parity.policy.Update(fec.Link{
		RTT: s.RTT(), Arrived: s.sent.Arrived.Load(), Lost: s.sent.Lost.Load(),
		Sent: c.sent.bytes.Load(), Parity: c.parityBytes.Load(), Resent: c.resentBytes.Load(),
		Demand: math.Float64frombits(c.demand.Load()), Cap: s.sent.RateCap(), Windowed: !s.isDirect(),
	}, now)
	if !s.parity.accepts(s.isDirect()) {
		ratio = 0
	}
	s.parity.ratioBits.Store(math.Float64bits(ratio))
}

// protect earns credit for a complete bundle. If include is set, the following parity also covers the bundle.
func (p *parity) protect(bundle *wire.Bundle, include bool, now int64) {
	if p.encoder == nil {
		p.encoder = fec.NewEncoder()
	}
	if include {
		bundle.Protect(p.encoder.Add(bundle.Encoded(), now))
	}
	p.encoder.Credit(p.ratio() * float64(bundle.Len()))
}

// sendParity sends a parity datagram if one is due, and returns how long to wait before the next call.
func (b *bundler) sendParity(now int64) time.Duration {
	s, encoder, direct := b.s, b.s.parity.encoder, b.s.isDirect()
	if encoder == nil || !s.parity.active(direct) {
		return idleWait
	}
	if due := encoder.Due(); due > now {
		return time.Duration(min(due, now+int64(idleWait)) - now)
	}
	if held := max(b.limitWait(now), b.pace.Wait(now)); held > 0 {
		return max(time.Duration(held), time.Millisecond)
	}
	via := s.route(direct, false)
	if via != nil && (b.hasPending() || !via.hasRoom(now)) {
		return blockedWait
	}
	if p, ok := encoder.Parity(b.maxDatagram(direct, now), now); ok {
		p.Seq = s.sent.NoteSent(p.Size()+path.Overhead, via != nil && via.holds(), now)
		b.transmit(wire.AppendParity(newDatagram(), p), via, now)
		s.counters.parityBytes.Add(uint64(p.Size()))
	}
	return 0
}

// receiveCoded handles a datagram of TypeProtected or TypeParity, and the bundles that it recovers.
func (s *Session) receiveCoded(b []byte, at, now int64, direct bool) (err error) {
	s.parity.mu.Lock()
	defer s.parity.mu.Unlock()
	if s.parity.decoder == nil {
		s.parity.decoder = fec.NewDecoder()
	}
	if wire.TypeOf(b) == wire.TypeParity {
		err = s.receiveParity(b, at, now, direct)
	} else {
		err = s.receiveProtected(b, at, now, direct)
	}
	for err == nil {
		frames, ok := s.parity.decoder.Recovered()
		if !ok {
			break
		}
		// Reports still list the datagram as lost, because the peer adapts to the path's own loss rate.
		s.counters.recovered.Add(1)
		err = s.receiveFrames(frames, bundleOrigin{direct: direct, recovered: true}, now)
	}
	return err
}

func (s *Session) receiveParity(b []byte, at, now int64, direct bool) error {
	p, err := wire.ParseParity(b)
	if err != nil {
		return err
	}
	s.noteArrival(p.Seq, len(b), at, now, direct)
	return s.parity.decoder.AddParity(p, at)
}

func (s *Session) receiveProtected(b []byte, at, now int64, direct bool) error {
	seq, index, frames, err := wire.ParseProtected(b)
	if err != nil {
		return err
	}
	s.noteArrival(seq, len(b), at, now, direct)
	if err := s.parity.decoder.AddSource(index, frames, at); err != nil {
		return err
	}
	return s.receiveFrames(frames, bundleOrigin{direct: direct}, now)
}
