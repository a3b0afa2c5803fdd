package groups

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/api"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// The reasons for which a participant stays in a room. The values appear in the API.
const (
	stayAdded     = "application" // an application has added the participant, who has no seat
	stayFull      = "full"        // a quota allows no further room or participant
	stayRefused   = "refused"     // a scope or a region limit excludes the room
	stayWaiting   = "waiting"     // their node or their client does not answer yet
	stayCompanion = "companion"   // they, or those for whom they interpret, have not accepted their invitation
)

func stayKey(m *meetpb.Meeting, sid string) string { return directory.RoundKey(m, "stays/"+sid) }

// Move sends a participant to another room of their meeting. If that fails, the hosts see why.
func (s *Service) Move(ctx context.Context, c rights.Controls, p webapi.Occupant, to string) error {
	err := s.move(ctx, p, to, c.Groups.GetRegions())
	if err == nil {
		return nil
	}
	reason := stayWaiting
	switch status.Code(err) {
	case codes.ResourceExhausted:
		reason = stayFull
	case codes.PermissionDenied, codes.FailedPrecondition, codes.InvalidArgument:
		reason = stayRefused
	}
	if known, _ := s.notes.Get(stayKey(c.Meeting, p.Sid)); known.GetValue() != reason {
		s.opts.Log.Info("a participant cannot move to their group", "room", p.Room, "to", to, "err", err)
		_ = s.notes.Share(stayKey(c.Meeting, p.Sid), wrapperspb.String(reason)) // maille status reports a full quota
	}
	return err
}

func (s *Service) move(ctx context.Context, p webapi.Occupant, to string, regions []string) error {
	if err := s.rooms.Ensure(ctx, to, regions); err != nil {
		return err
	}
	q := &livekit.MoveParticipantRequest{Room: p.Room, Identity: p.Identity, DestinationRoom: to, StopScreen: true}
	_, err := api.MoveParticipant.Call(ctx, s.rooms.Call, q)
	return webapi.UnlessGone(err)
}
