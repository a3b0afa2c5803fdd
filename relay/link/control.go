package link

import (
	"errors"
	"fmt"
	"io"

	"maille/relay"

	linkpb "maille/proto/link"
)

// writeControl writes the queued control messages until the session ends.
func (s *Session) writeControl() {
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-s.control.ready:
		}
		for slots, ok := s.control.pop(); ok; slots, ok = s.control.pop() {
			for _, c := range slots {
				if c == nil {
					continue
				}
				if err := writeMessage(s.stream, c); err != nil {
					s.fail(err)
					return
				}
			}
		}
	}
}

func (s *Session) readControl() {
	for {
		m := new(linkpb.Control)
		if err := readMessage(s.stream, maxControl, m); err != nil {
			if errors.Is(err, io.EOF) {
				err = ErrProtocol
			}
			s.fail(err)
			return
		}
		s.liveness.lastReceived.Store(relay.Now())
		if err := s.handleControl(m); err != nil {
			s.fail(err)
			return
		}
	}
}

// handleControl handles one message. Messages for unknown handles are ignored, because both
// sides may close a stream at the same time.
func (s *Session) handleControl(m *linkpb.Control) error {
	switch b := m.Body.(type) {
	case *linkpb.Control_Demand:
		return s.outgoing.demand(b.Demand)
	case *linkpb.Control_Refused:
		s.endUpstream(b.Refused.Handle, fmt.Errorf("%w: %s", ErrRefused, b.Refused.Reason))
	case *linkpb.Control_Keyframe:
		if spatial := b.Keyframe.Spatial; spatial < relay.MaxSpatial {
			s.outgoing.request(b.Keyframe.Handle, func(w *trackRequests) { w.keyframes[spatial] = true })
		}
	case *linkpb.Control_Resend:
		if o := s.outgoing.get(b.Resend.Handle); o != nil && b.Resend.Encoding < relay.MaxSpatial {
			o.answerNACK(uint8(b.Resend.Encoding), b.Resend.Seqs)
		}
	case *linkpb.Control_Clock:
		if u := s.incoming.get(b.Clock.Handle); u != nil && b.Clock.Spatial < relay.MaxSpatial {
			u.track.Clock(relay.Clock{
				Spatial: uint8(b.Clock.Spatial), NTP: b.Clock.Ntp, RTP: b.Clock.Rtp, Arrived: relay.Now(),
			})
		}
	case *linkpb.Control_Stalled:
		if u := s.incoming.get(b.Stalled.Handle); u != nil && b.Stalled.Withdrawn {
			u.track.Withdrawn(relay.LayerSet(b.Stalled.Running), relay.Now())
		} else if u != nil {
			u.track.Stalled(relay.LayerSet(b.Stalled.Running), relay.Now())
		}
	case *linkpb.Control_Closed:
		s.outgoing.request(b.Closed.Handle, func(w *trackRequests) { w.closed = true })
	case *linkpb.Control_Ended:
		s.endUpstream(b.Ended.Handle, ErrEnded)
	case *linkpb.Control_Stats:
		if u := s.incoming.get(b.Stats.Handle); u != nil {
			u.peerShed.Store(b.Stats.Shed)
		}
	}
	return nil
}

func (s *Session) endUpstream(handle uint32, err error) {
	if u := s.incoming.get(handle); u != nil {
		u.finish(err)
	}
}
