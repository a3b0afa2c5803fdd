package webapi

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/api"
	"maille/node/auth"
	"maille/node/meet/credentials"
	"maille/node/meet/rights"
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
	// AutoCreates reports whether a join can open a room.
	AutoCreates func(room string) bool
}

// Occupant is a participant in one of a meeting's rooms.
type Occupant struct {
	*livekit.ParticipantInfo
	Room string
}

// Moderates reports whether the room lists the participant as a host or a co-host.
func (p Occupant) Moderates() bool {
	return rights.Role(p.Attributes[livekit.RoleAttribute]).Moderates()
}

// Get returns one participant.
func (r Rooms) Get(ctx context.Context, room, identity string) (*livekit.ParticipantInfo, error) {
	if identity == "" {
		return nil, status.Error(codes.InvalidArgument, "an identity is required")
	}
	q := &livekit.RoomParticipantIdentity{Room: room, Identity: identity}
	return api.GetParticipant.Call(ctx, r.Call, q)
}

// Find returns a participant from the first of the rooms that has them.
func (r Rooms) Find(ctx context.Context, rooms []string, identity string) (Occupant, error) {
	var err error
	for _, room := range rooms {
		var p *livekit.ParticipantInfo
		p, err = r.Get(ctx, room, identity)
		if status.Code(err) != codes.NotFound {
			return Occupant{p, room}, err
		}
	}
	return Occupant{}, err
}

// All lists the participants of the rooms. With an error, it still returns those of the rooms that have answered.
func (r Rooms) All(ctx context.Context, rooms ...string) ([]Occupant, error) {
	lists := make([][]Occupant, len(rooms))
	err := r.each(len(rooms), func(i int) error {
		list, err := api.ListParticipants.Call(ctx, r.Call, &livekit.ListParticipantsRequest{Room: rooms[i]})
		for _, p := range list.GetParticipants() {
			lists[i] = append(lists[i], Occupant{p, rooms[i]})
		}
		return err
	})
	return slices.Concat(lists...), err
}

// Seated is like All, for the participants whom the service has admitted.
func (r Rooms) Seated(ctx context.Context, rooms ...string) ([]Occupant, error) {
	all, err := r.All(ctx, rooms...)
	return slices.DeleteFunc(all, func(p Occupant) bool {
		_, ok := credentials.SeatOf(p.Attributes)
		return !ok
	}), err
}

// Send delivers a message of the server, as JSON, to everyone in the rooms.
func (r Rooms) Send(ctx context.Context, rooms []string, topic string, message any) error {
	payload, err := json.Marshal(message)
	if err != nil {
		return err
	}
	return r.each(len(rooms), func(i int) error {
		_, err := api.SendData.Call(ctx, r.Call, &livekit.SendDataRequest{
			Room: rooms[i], Data: payload, Kind: livekit.DataPacket_RELIABLE, Topic: &topic,
		})
		return err
	})
}

// Ensure creates a room that a join could not open. regions is its limit, or empty.
func (r Rooms) Ensure(ctx context.Context, room string, regions []string) error {
	if r.AutoCreates(room) {
		return nil
	}
	open, err := api.ListRooms.Call(ctx, r.Call, &livekit.ListRoomsRequest{Names: []string{room}})
	if err != nil || len(open.Rooms) > 0 {
		return err
	}
	var limit livekit.RoomConfiguration
	if len(regions) > 0 {
		auth.SetRegions(&limit, regions)
	}
	_, err = api.CreateRoom.Call(ctx, r.Call, &livekit.CreateRoomRequest{Name: room, Tags: limit.Tags})
	return err
}

// Disconnect removes a participant, who may have left already.
func (r Rooms) Disconnect(ctx context.Context, p Occupant) error {
	q := &livekit.RoomParticipantIdentity{Room: p.Room, Identity: p.Identity}
	_, err := api.RemoveParticipant.Call(ctx, r.Call, q)
	return UnlessGone(err)
}

// ForEach calls fn concurrently for all participants. It returns the first error, unless that participant has left.
func (r Rooms) ForEach(participants []Occupant, fn func(Occupant) error) error {
	return r.each(len(participants), func(i int) error { return fn(participants[i]) })
}

func (r Rooms) each(n int, fn func(i int) error) error {
	errs, unit := slices.Repeat([]error{fault.ErrPanic}, n), r.Faults.Unit(fault.APICall, nil)
	unit.Each(n, callConcurrency, func(i int) { errs[i] = UnlessGone(fn(i)) })
	return cmp.Or(errs...)
}

// UnlessGone ignores the error of a call whose room, participant or track no longer exists.
func UnlessGone(err error) error {
	if status.Code(err) == codes.NotFound {
		return nil
	}
	return err
}
