package link

import (
	"maille/relay/link/path"
	"maille/relay/wire"
)

// tuneSize applies the datagram size that package path has chosen, and probes for a larger one with padding. It runs
// once per probe interval.
func (s *Session) tuneSize(now int64) {
	steady, probe := s.sent.SteadySize(), s.sent.ProbeSize(now)
	small := steady < wire.MaxDatagram
	if small && !s.reducedSize {
		// The recent losses were caused by the datagram size, not by the send rate.
		s.trial = path.LossTrial{}
		s.sent.LiftLimit()
	}
	s.reducedSize = small
	for i := range s.lanes.open {
		if l := s.lanes.open[i].Load(); l != nil {
			l.conn.OpenWindow(steady)
		}
	}
	l := s.lanes.primary()
	if probe == steady || !l.conn.WindowOpen() {
		return
	}
	l.conn.OpenWindow(probe)
	l.trySend(wire.AppendProbe(newDatagram(), wire.TypeProbe, 0)) // the size applies from the packet after this one
	for range path.SizeProbeCount {
		bundle := wire.NewBundle(newDatagram(), wire.TypeMedia, probe)
		bundle.Pad(probe)
		l.trySend(bundle.Seal(s.sent.NoteSent(probe+path.Overhead, l.index, false, now)))
	}
}
