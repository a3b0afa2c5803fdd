package link

import (
	"time"

	"maille/relay/link/path"
	"maille/relay/wire"
)

const (
	// A tail is announced after tailProbeDelay and again after tailProbeInterval, so that a probe outlasts the burst of
	// loss that hit the frame.
	tailProbeDelay    = int64(4 * time.Millisecond)
	tailProbeInterval = int64(10 * time.Millisecond)
)

// tailProbes announces the last packet of each video frame, like TCP's tail loss probe (RFC 8985). Otherwise the peer
// notices its loss only with the stream's next frame, and the retransmission is a frame interval later. Probes accompany
// parity, for the bursts that a thin link's parity cannot cover in time.
type tailProbes struct {
	tails     [wire.MaxTails]wire.Tail
	count     int
	announced int // tails that were in the previous probe
	dueAt     int64
}

// noteTail schedules probes if the frame ends a video frame.
func (l *lane) noteTail(f *wire.Frame, now int64) {
	p := &l.tails
	if !f.Marker || !l.hasParity() || p.count == len(p.tails) {
		return
	}
	if p.count == 0 {
		p.dueAt = now + tailProbeDelay
	}
	p.tails[p.count] = wire.Tail{Handle: f.Handle, Encoding: f.Encoding, Seq: f.Seq}
	p.count++
}

// sendTailProbe sends a probe if one is due, and returns how long to wait before the next call.
func (l *lane) sendTailProbe(now int64) time.Duration {
	p := &l.tails
	if p.count > 0 && now >= p.dueAt {
		probe := wire.AppendTails(newDatagram(), p.tails[:p.count])
		l.s.counters.resentBytes.Add(uint64(len(probe) + path.Overhead)) // most of a probe is its header
		l.trySend(probe)                                                 // behind the packets that it announces
		p.count = copy(p.tails[:], p.tails[p.announced:p.count])
		p.announced, p.dueAt = p.count, now+tailProbeInterval
	}
	if p.count == 0 {
		return idleWait
	}
	return time.Duration(p.dueAt - now)
}

// handleTailProbe schedules repair requests for the announced packets that have not arrived.
func (s *Session) handleTailProbe(b []byte, now int64) error {
	var buf [wire.MaxTails]wire.Tail
	tails, err := wire.ParseTails(b, buf[:0])
	if err != nil {
		return err
	}
	for _, t := range tails {
		if u := s.incoming.get(uint32(t.Handle)); u != nil {
			in := &u.encodings[t.Encoding]
			locked(&in.Mutex, func() {
				if in.Chain != nil && in.Expect(t.Seq, now) {
					s.repairs.noteGap(u)
				}
			})
		}
	}
	return nil
}
