package link

import (
	"math"
	"sync/atomic"
	"time"

	"maille/relay/link/fec"
	"maille/relay/link/path"
	"maille/relay/wire"
)

// parity is a session's forward error correction. It protects the direct datagrams that contain video or repairs. Audio
// cannot wait for parity, and has its own redundancy (audiocopies.go). Media inside QUIC is not protected, because loss
// shrinks the congestion window there, and parity would take the rest of it from video.
//
// The encoder and the decoder are allocated on first use.
type parity struct {
	accepted  bool          // the peer has a decoder
	ratioBits atomic.Uint64 // the policy's result, as math.Float64bits

	policy  fec.Policy   // accessed only by the maintain goroutine
	encoder *fec.Encoder // accessed only by the bundler
	decoder *fec.Decoder // accessed only by directReceiver.run
}

func (p *parity) ratio() float64 { return math.Float64frombits(p.ratioBits.Load()) }

// tuneParity adapts the amount of parity. It runs once per probe interval.
func (s *Session) tuneParity(now int64) {
	c := &s.counters
	ratio := s.parity.policy.Update(fec.Link{
		RTT: s.RTT(), Arrived: s.sent.Arrived.Load(), Lost: s.sent.Lost.Load(),
		Sent: c.sent.bytes.Load(), Parity: c.parityBytes.Load(), Resent: c.resentBytes.Load(),
		Demand: math.Float64frombits(c.demand.Load()), Cap: s.sent.RateCap(),
	}, now)
	if !s.parity.accepted || !s.isDirect() {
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
	s, encoder := b.s, b.s.parity.encoder
	if encoder == nil || s.parity.ratio() == 0 || !s.isDirect() {
		return idleWait
	}
	if due := encoder.Due(); due > now {
		return time.Duration(min(due, now+int64(idleWait)) - now)
	}
	if held := max(b.limitWait(now), b.pace.Wait(now)); held > 0 {
		return max(time.Duration(held), time.Millisecond)
	}
	if p, ok := encoder.Parity(b.maxDatagram(true, now), now); ok {
		p.Seq = s.sent.NoteSent(p.Size()+path.Overhead, false, now)
		b.transmit(wire.AppendParity(newDatagram(), p), true, now)
		s.counters.parityBytes.Add(uint64(p.Size()))
	}
	return 0
}

// receiveCoded handles a direct datagram of TypeProtected or TypeParity, and the bundles that it recovers.
func (s *Session) receiveCoded(b []byte, at, now int64) (err error) {
	if s.parity.decoder == nil {
		s.parity.decoder = fec.NewDecoder()
	}
	if wire.TypeOf(b) == wire.TypeParity {
		err = s.receiveParity(b, at, now)
	} else {
		err = s.receiveProtected(b, at, now)
	}
	for err == nil {
		frames, ok := s.parity.decoder.Recovered()
		if !ok {
			break
		}
		// Reports still list the datagram as lost, because the peer adapts to the path's own loss rate.
		s.counters.recovered.Add(1)
		err = s.receiveFrames(frames, fromParity, now)
	}
	return err
}

func (s *Session) receiveParity(b []byte, at, now int64) error {
	p, err := wire.ParseParity(b)
	if err != nil {
		return err
	}
	s.noteArrival(p.Seq, len(b), at, now, true)
	return s.parity.decoder.AddParity(p, at)
}

func (s *Session) receiveProtected(b []byte, at, now int64) error {
	seq, index, frames, err := wire.ParseProtected(b)
	if err != nil {
		return err
	}
	s.noteArrival(seq, len(b), at, now, true)
	if err := s.parity.decoder.AddSource(index, frames, at); err != nil {
		return err
	}
	return s.receiveFrames(frames, fromDirect, now)
}
