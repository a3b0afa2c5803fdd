package rooms

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/cluster"
	"maille/node/room"
	"maille/proto/livekit"
)

// When a forwarded participant migrates or rejoins, its new node sets up the forwarding again. The node retries,
// because the participant's tracks can take up to 3 s to arrive and a leader election can take up to 5 s.
const (
	forwardAttempts = 15
	forwardInterval = time.Second
)

// forwardParticipant implements LiveKit's ForwardParticipant on the node that serves the participant.
func (s *Service) forwardParticipant(ctx context.Context, scope cluster.Scope, q *livekit.ForwardParticipantRequest) (*livekit.ForwardParticipantResponse, error) {
	from := s.instance(scope)
	if from == nil {
		return nil, cluster.ErrAbsent
	}
	if q.DestinationRoom == q.Room {
		return nil, status.Errorf(codes.InvalidArgument, "destination_room must differ from room %q", q.Room)
	}
	if err := s.RequireLocal(scope, q.Identity); err != nil {
		return nil, err
	}
	return new(livekit.ForwardParticipantResponse), s.forward(ctx, from, q.Identity, q.DestinationRoom)
}

// forward opens the destination room on this node and makes a local participant appear in it.
func (s *Service) forward(ctx context.Context, from *room.Room, identity, destination string) error {
	settings := Settings(s.cfg.Config.Room, nil)
	settings.AllowedRegions = from.Record().GetSettings().GetAllowedRegions() // keep the media within those regions
	into, err := s.serveHere(ctx, destination, settings)
	if err != nil {
		return err
	}
	return from.Forward(identity, into)
}

func (s *Service) retryForward(from *room.Room, identity, destination string, failed func()) {
	tick := time.NewTicker(forwardInterval)
	defer tick.Stop()
	for range forwardAttempts {
		select {
		case <-tick.C:
		case <-s.ctx.Done():
			return
		}
		err := s.forward(s.ctx, from, identity, destination)
		if err == nil {
			return
		}
		s.log.Info("participant not forwarded", "room", from.Name(), "identity", identity, "to", destination, "err", err)
		if status.Code(err) != codes.Unavailable {
			break
		}
	}
	failed()
}
