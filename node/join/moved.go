package join

import (
	"context"

	"maille/node/signal"
)

// joinMoved sends a client to the room to which it was moved while it had no signalling connection. token is the one
// that the client missed, and is checked like any other.
func (s *Service) joinMoved(ctx context.Context, j *signal.Join, token string) (signal.Session, error) {
	claims, err := s.cfg.Verifier.Verify(token)
	if err != nil {
		return nil, err
	}
	moved, err := signal.NewJoin(token, claims, j.Request)
	if err != nil {
		return nil, err
	}
	moved.Region, moved.RemoteAddr, moved.Route, moved.SinglePC = j.Region, j.RemoteAddr, j.Route, j.SinglePC
	return s.Join(ctx, moved)
}

// joinElsewhere sends a meeting's participant to the room in which they belong now, with any mute that they have
// missed.
func (s *Service) joinElsewhere(ctx context.Context, j *signal.Join) (signal.Session, error) {
	_, mutes := s.rooms.MissedMove(j)
	token, err := s.cfg.Meetings.Redirect(j, mutes)
	if err != nil {
		return nil, err
	}
	return s.joinMoved(ctx, j, token)
}
