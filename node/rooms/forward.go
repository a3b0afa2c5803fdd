package rooms

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/cluster"
	"maille/node/room"
	"maille/placement"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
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
	return new(livekit.ForwardParticipantResponse), s.forward(ctx, from, q.Identity, q.DestinationRoom, false)
}

// forward opens the destination room on this node and makes a local participant appear in it.
func (s *Service) forward(ctx context.Context, from *room.Room, identity, destination string, returning bool) error {
	if returning && !s.exists(destination) && s.deleted.Count(destination) > 0 {
		return placement.Status(missingRoom(destination))
	}
	settings, err := s.destinationSettings(from, destination)
	if err != nil {
		return err
	}
	into, err := s.serveHere(ctx, destination, settings, returning)
	if err != nil {
		return err
	}
	return from.Forward(ctx, identity, into, returning)
}

// destinationSettings returns the settings of a room into which a participant is moved or forwarded. They keep the
// participant's media within the regions of its original room.
func (s *Service) destinationSettings(from *room.Room, destination string) (*meshpb.RoomSettings, error) {
	if err := s.CheckSettings(destination, nil); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	record := from.Record()
	if record == nil {
		return nil, room.ErrClosed
	}
	settings := Settings(s.cfg.Config.Current().Room, nil)
	settings.AllowedRegions = record.GetSettings().GetAllowedRegions()
	return settings, nil
}

// moveParticipant implements LiveKit's MoveParticipant. If the destination room cannot accept the participant because of
// room.auto_create, a region limit or a quota, the call fails while the participant is still in its room.
func (s *Service) moveParticipant(
	ctx context.Context, scope cluster.Scope, q *livekit.MoveParticipantRequest,
) (*livekit.MoveParticipantResponse, error) {
	from := s.instance(scope)
	if from == nil {
		return nil, cluster.ErrAbsent
	}
	if s.RequireLocal(scope, q.Identity) == nil { // otherwise the room redirects or fails
		settings, err := s.destinationSettings(from, q.DestinationRoom)
		if err != nil {
			return nil, err
		}
		req := placement.Request{Room: q.DestinationRoom, Region: s.cfg.Config.Region, Settings: settings, Entry: s.cfg.Config.Name}
		if len(settings.AllowedRegions) > 0 {
			_, err = s.Place(ctx, req, Implicit) // records the limit, because a phone caller has no token to carry it
		} else {
			err = s.CheckPlace(ctx, req, Implicit)
		}
		if err != nil {
			return nil, placement.Status(err)
		}
	}
	return from.API.MoveParticipant(ctx, q)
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
		err := s.forward(s.ctx, from, identity, destination, true)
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
