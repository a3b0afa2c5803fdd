package link

import (
	"time"

	"maille/relay"
	"maille/relay/wire"
)

// receive handles one datagram. at is its arrival time.
func (l *lane) receive(b []byte, at, now int64) {
	s := l.s
	s.liveness.noteReceived(now)
	var err error
	switch wire.TypeOf(b) {
	case wire.TypeMedia, wire.TypePadded:
		err = l.receiveBundle(b, at, now)
	case wire.TypeProtected, wire.TypeParity:
		err = l.receiveCoded(b, at, now)
	case wire.TypeTails:
		err = s.handleTailProbe(b, now)
	case wire.TypeReport:
		err = s.handleReport(b, now)
	case wire.TypeAsk:
		err = s.handleRepairRequest(b)
	case wire.TypeTransit:
		err = s.delay.handle(b, at, now)
	case wire.TypeTime:
		err = s.handleTime(b, time.Duration(now-at))
	case wire.TypeProbe, wire.TypeEcho:
		err = l.receiveProbe(b, now)
	default:
		err = wire.ErrInvalid
	}
	if err != nil {
		s.counters.drops.Add(relay.DropMalformed)
	}
}

// receiveProbe answers a probe on the same lane, or handles such an answer.
func (l *lane) receiveProbe(b []byte, now int64) error {
	id, err := wire.ParseProbe(b)
	switch {
	case err != nil:
	case wire.TypeOf(b) == wire.TypeProbe:
		l.trySend(wire.AppendProbe(newDatagram(), wire.TypeEcho, id))
	default:
		l.echoedAt.Store(now)
		if l == l.s.lanes.control {
			l.s.routing.echoes.Add(1)
			l.s.liveness.handleEcho(id, now)
		}
	}
	return err
}

func (l *lane) receiveBundle(b []byte, at, now int64) error {
	seq, rest, err := wire.ParseBundle(b)
	if err != nil {
		return err
	}
	l.noteArrival(seq, len(b), at, now)
	return l.receiveFrames(rest, false, now)
}

// noteArrival counts a bundle or parity datagram, and includes it in the next report.
func (l *lane) noteArrival(seq uint16, size int, at, now int64) {
	s := l.s
	s.counters.received.datagrams.Add(1)
	s.counters.received.bytes.Add(uint64(size))
	if s.arrivals.Note(seq, at, now) {
		s.wake()
	}
	if int16(seq-l.newestSeq) < 0 && at-l.newestAt < int64(probeInterval) { // the numbers wrap while a lane is idle
		s.arrivals.NoteOvertaken(seq, at)
	} else {
		l.newestSeq, l.newestAt = seq, at
	}
}

// receiveFrames passes the frames of a bundle to their streams. recovered is set if the bundle came from parity.
func (l *lane) receiveFrames(rest []byte, recovered bool, now int64) (err error) {
	s := l.s
	for len(rest) > 0 {
		var f wire.Frame
		if rest, err = f.Next(rest); err != nil {
			return err
		}
		f.Recovered = recovered
		s.counters.received.packets.Add(1)
		if u := s.incoming.get(uint32(f.Handle)); u == nil {
			s.counters.drops.Add(relay.DropUnknown)
		} else if p := l.assemble(&f); p != nil {
			u.receivePacket(p, &f, now)
		}
	}
	return nil
}

// assemble returns the packet contained in a frame. For a split packet, it returns nil until both halves have arrived.
func (l *lane) assemble(f *wire.Frame) *relay.Packet {
	if f.Part == wire.Whole {
		p := relay.NewPacketOfSize(len(f.Payload) + len(f.Descriptor) + len(f.CaptureTime))
		f.Fill(p)
		return p
	}
	p, lost := l.joiner.Add(f)
	for range lost {
		l.s.counters.drops.Add(relay.DropLate)
	}
	return p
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
