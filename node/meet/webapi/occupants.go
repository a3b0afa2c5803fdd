package webapi

import (
	"cmp"
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/api"
	"maille/node/meet/credentials"
	"maille/proto/livekit"
	"maille/relay/fault"
)

// callConcurrency is the number of server API calls that one action runs at a time, which is a room's share of them.
const callConcurrency = 8

// Rooms reads and changes the participants of a meeting's rooms, through the server API. It is safe for concurrent use.
// Its errors are gRPC status errors.
type Rooms struct {
	Call   api.Invoker
	Faults *fault.Monitor
}

// Get returns one participant.
func (r Rooms) Get(ctx context.Context, room, identity string) (*livekit.ParticipantInfo, error) {
	if identity == "" {
		return nil, status.Error(codes.InvalidArgument, "an identity is required")
	}
	q := &livekit.RoomParticipantIdentity{Room: room, Identity: identity}
	return api.GetParticipant.Call(ctx, r.Call, q)
}

// All lists the participants.
func (r Rooms) All(ctx context.Context, room string) ([]*livekit.ParticipantInfo, error) {
	q := &livekit.ListParticipantsRequest{Room: room}
	list, err := api.ListParticipants.Call(ctx, r.Call, q)
	return list.GetParticipants(), err
}

// Seated lists the participants whom the service has admitted.
func (r Rooms) Seated(ctx context.Context, room string) ([]*livekit.ParticipantInfo, error) {
	all, err := r.All(ctx, room)
	return slices.DeleteFunc(all, func(p *livekit.ParticipantInfo) bool {
		_, ok := credentials.SeatOf(p.Attributes)
		return !ok
	}), err
}

// Disconnect removes a participant, who may have left already.
func (r Rooms) Disconnect(ctx context.Context, room, identity string) error {
	q := &livekit.RoomParticipantIdentity{Room: room, Identity: identity}
	_, err := api.RemoveParticipant.Call(ctx, r.Call, q)
	return UnlessGone(err)
}

// ForEach calls fn concurrently for all participants. It returns the first error, unless that participant has left.
func (r Rooms) ForEach(participants []*livekit.ParticipantInfo, fn func(*livekit.ParticipantInfo) error) error {
	errs, unit := slices.Repeat([]error{fault.ErrPanic}, len(participants)), r.Faults.Unit(fault.APICall, nil)
	unit.Each(len(participants), callConcurrency, func(i int) { errs[i] = UnlessGone(fn(participants[i])) })
	return cmp.Or(errs...)
}

// UnlessGone ignores the error of a call whose room, participant or track no longer exists.
func UnlessGone(err error) error {
	if status.Code(err) == codes.NotFound {
		return nil
	}
	return err
}
