package link

import (
	"maille/relay"
	"maille/relay/wire"
)

// receive handles one datagram, received either directly or in a DATAGRAM frame. at is its arrival time.
func (s *Session) receive(b []byte, at, now int64, direct bool) {
	s.liveness.noteReceived(now)
	var err error
	switch wire.TypeOf(b) {
	case wire.TypeMedia, wire.TypePadded:
		err = s.receiveBundle(b, at, now, direct)
	case wire.TypeProtected, wire.TypeParity:
		err = s.receiveCoded(b, at, now, direct)
	case wire.TypeTails:
		if err = wire.ErrInvalid; direct {
			err = s.handleTailProbe(b, now)
		}
	case wire.TypeReport:
		err = s.handleReport(b, now)
	case wire.TypeAsk:
		err = s.handleRepairRequest(b)
	case wire.TypeTime:
		var sent, transit int64
		if sent, transit, err = wire.ParseTime(b); err == nil {
			s.delay.handle(sent, transit, at, now)
		}
	case wire.TypeProbe:
		var id uint32
		if id, err = wire.ParseProbe(b); err == nil {
			s.frames.trySend(wire.AppendProbe(newDatagram(), wire.TypeEcho, id))
		}
	case wire.TypeEcho:
		var id uint32
		if id, err = wire.ParseProbe(b); err == nil {
			s.liveness.handleEcho(id, now)
		}
	case wire.TypeCheck:
		var full bool
		if full, err = wire.ParseCheck(b); err == nil && direct {
			s.direct.send(wire.AppendPassed(newDatagram(), full))
		}
	case wire.TypePassed:
		var full bool
		if full, err = wire.ParseCheck(b); err == nil && s.direct != nil {
			passed := &s.direct.check.smallPassed
			if full {
				passed = &s.direct.check.fullPassed
			}
			passed.Store(true)
			s.wake()
		}
	default:
		err = wire.ErrInvalid
	}
	if err != nil {
		s.counters.drops.Add(relay.DropMalformed)
	}
}

func (s *Session) receiveBundle(b []byte, at, now int64, direct bool) error {
	seq, rest, err := wire.ParseBundle(b)
	if err != nil {
		return err
	}
	s.noteArrival(seq, len(b), at, now, direct)
	return s.receiveFrames(rest, bundleOrigin{direct: direct}, now)
}

// noteArrival counts a bundle or parity datagram, and includes it in the next report.
func (s *Session) noteArrival(seq uint16, size int, at, now int64, direct bool) {
	if s.mediaInQUIC.Load() == direct {
		s.mediaInQUIC.Store(!direct)
	}
	s.counters.received.datagrams.Add(1)
	s.counters.received.bytes.Add(uint64(size))
	if s.arrivals.Note(seq, at, now) {
		s.wake()
	}
}

// bundleOrigin is how a bundle reached this node.
type bundleOrigin struct {
	direct    bool // otherwise inside QUIC
	recovered bool // from parity
}

// receiveFrames passes the frames of a bundle to their streams.
func (s *Session) receiveFrames(rest []byte, origin bundleOrigin, now int64) (err error) {
	for len(rest) > 0 {
		var f wire.Frame
		if rest, err = f.Next(rest); err != nil {
			return err
		}
		f.Recovered = origin.recovered
		s.counters.received.packets.Add(1)
		switch u := s.incoming.get(uint32(f.Handle)); {
		case u == nil:
			s.counters.drops.Add(relay.DropUnknown)
		case !origin.direct:
			u.receiveFrame(&f, now)
		case origin.recovered:
			s.receivers.addCopy(u, &f, now)
		default:
			s.receivers.add(u, &f, now)
		}
	}
	return nil
}

// handleRepairRequest retransmits the packets that the peer has reported missing.
func (s *Session) handleRepairRequest(b []byte) error {
	var buf [wire.MaxGaps]wire.Gap
	gaps, err := wire.ParseAsk(b, buf[:0])
	if err != nil {
		return err
	}
	for _, g := range gaps {
		if g.Encoding >= relay.MaxSpatial {
			return wire.ErrInvalid
		}
		if o := s.outgoing.get(uint32(g.Handle)); o != nil {
			o.answerRepair(g.Encoding, g.From, g.Mask)
		}
	}
	return nil
}

// handleReport processes an arrival report from the peer.
func (s *Session) handleReport(b []byte, now int64) error {
	var buf [wire.MaxReport]wire.Arrival
	base, late, arrivals, err := wire.ParseReport(b, buf[:0])
	if err != nil {
		return err
	}
	s.sent.Report(base, late, arrivals, now)
	return nil
}
