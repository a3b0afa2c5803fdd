package link

import (
	"math"
	"sync/atomic"
	"time"

	"maille/relay/link/fec"
	"maille/relay/link/path"
	"maille/relay/wire"
)

// parity is a session's forward error correction. It protects the datagrams that contain video or repairs. Audio cannot
// wait for parity, and has its own redundancy (audiocopies.go). Each lane has its own encoder and decoder.
type parity struct {
	disabled  bool          // only to measure what parity gains
	ratioBits atomic.Uint64 // the policy's result, as math.Float64bits
	policy    fec.Policy    // accessed only by the maintain goroutine
}

func (p *parity) ratio() float64 { return math.Float64frombits(p.ratioBits.Load()) }

// hasParity reports whether parity is sent on the lane. It would take a congestion window away from the video.
func (l *lane) hasParity() bool { return l.s.parity.ratio() > 0 && l.conn.WindowOpen() }

// tuneParity adapts the amount of parity. It runs once per probe interval.
func (s *Session) tuneParity(now int64) {
	c := &s.counters
	ratio := s.parity.policy.Update(fec.Link{
		RTT: s.RTT(), Arrived: s.sent.Arrived.Load(), Lost: s.sent.Lost.Load(),
		Sent: c.sent.bytes.Load(), Parity: c.parityBytes.Load(), Resent: c.resentBytes.Load(),
		Demand: math.Float64frombits(c.demand.Load()), Cap: s.sent.RateCap(),
	}, now)
	if s.parity.disabled {
		ratio = 0
	}
	s.parity.ratioBits.Store(math.Float64bits(ratio))
}

// protect earns credit for a complete bundle. If include is set, the following parity also covers the bundle.
func (l *lane) protect(bundle *wire.Bundle, include bool, now int64) {
	if l.encoder == nil {
		l.encoder = fec.NewEncoder()
	}
	if include {
		bundle.Protect(l.encoder.Add(bundle.Encoded(), now))
	}
	l.encoder.Credit(l.s.parity.ratio() * float64(bundle.Len()))
}

// sendParity sends a parity datagram if one is due, and returns how long to wait before the next call.
func (b *bundler) sendParity(via *lane, now int64) time.Duration {
	s, encoder := b.s, via.encoder
	if encoder == nil || !via.hasParity() {
		return idleWait
	}
	if due := encoder.Due(); due > now {
		return time.Duration(min(due, now+int64(idleWait)) - now)
	}
	if held := max(b.limitWait(now), b.pace.Wait(now)); held > 0 {
		return max(time.Duration(held), time.Millisecond)
	}
	if !via.acceptsVideo() {
		return blockedWait
	}
	if p, ok := encoder.Parity(b.maxDatagram(via), now); ok {
		p.Seq = s.sent.NoteSent(p.Size()+path.Overhead, via.index, false, now)
		b.transmit(wire.AppendParity(newDatagram(), p), via, now)
		s.counters.parityBytes.Add(uint64(p.Size()))
	}
	return 0
}

// receiveCoded handles a datagram of TypeProtected or TypeParity, and the bundles that it recovers.
func (l *lane) receiveCoded(b []byte, at, now int64) (err error) {
	if l.decoder == nil {
		l.decoder = fec.NewDecoder()
	}
	if wire.TypeOf(b) == wire.TypeParity {
		err = l.receiveParity(b, at, now)
	} else {
		err = l.receiveProtected(b, at, now)
	}
	for err == nil {
		frames, ok := l.decoder.Recovered()
		if !ok {
			break
		}
		// Reports still list the datagram as lost, because the peer adapts to the path's own loss rate.
		l.s.counters.recovered.Add(1)
		err = l.receiveFrames(frames, true, now)
	}
	return err
}

func (l *lane) receiveParity(b []byte, at, now int64) error {
	p, err := wire.ParseParity(b)
	if err != nil {
		return err
	}
	l.noteArrival(p.Seq, len(b), at, now)
	return l.decoder.AddParity(p, at)
}

func (l *lane) receiveProtected(b []byte, at, now int64) error {
	seq, index, frames, err := wire.ParseProtected(b)
	if err != nil {
		return err
	}
	l.noteArrival(seq, len(b), at, now)
	if err := l.decoder.AddSource(index, frames, at); err != nil {
		return err
	}
	return l.receiveFrames(frames, false, now)
}
