package api

import (
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// askTimeout bounds how long one node is asked, so that a call finds another one in time.
const askTimeout = 2 * time.Second

// Mesh is what RoomService needs of its node. Errors are gRPC status errors.
type Mesh interface {
	Self() string
	// Room returns the record of a room, nil if it does not exist. Rooms yields all records.
	Room(name string) *meshpb.Room
	Rooms() iter.Seq[*meshpb.Room]
	// Open returns the record of a room and creates it if it does not exist, from the preset that c.Name names.
	Open(ctx context.Context, name string, c *livekit.RoomConfiguration) (*meshpb.Room, error)
	Close(ctx context.Context, record *meshpb.Room) error
	SetMetadata(ctx context.Context, record *meshpb.Room, metadata string) (*meshpb.Room, error)
	// Describe returns a room without participants as clients see it.
	Describe(record *meshpb.Room) *livekit.Room
	// Call has a node carry out a method, which may be this node. After an *UnreachableError the node has not begun.
	Call(ctx context.Context, node string, c *meshpb.RoomCall) (*meshpb.RoomAnswer, error)
	// Hears reports whether a node is this one or has a live link to it.
	Hears(node string) bool
}

type rooms struct{ mesh Mesh }

func RoomService(mesh Mesh) map[string]Method {
	r := rooms{mesh}
	return map[string]Method{
		"RoomService/CreateRoom":          NewMethod(RoomCreate, r.create),
		"RoomService/ListRooms":           NewMethod(RoomList, r.list),
		"RoomService/DeleteRoom":          NewMethod(RoomCreate, r.delete),
		"RoomService/UpdateRoomMetadata":  NewMethod(RoomAdmin, r.setMetadata),
		"RoomService/ListParticipants":    NewMethod(RoomAdmin, r.participants),
		"RoomService/GetParticipant":      inRoom[livekit.RoomParticipantIdentity, livekit.ParticipantInfo](r, "GetParticipant", RoomAdmin),
		"RoomService/RemoveParticipant":   inRoom[livekit.RoomParticipantIdentity, livekit.RemoveParticipantResponse](r, "RemoveParticipant", RoomAdmin),
		"RoomService/MutePublishedTrack":  inRoom[livekit.MuteRoomTrackRequest, livekit.MuteRoomTrackResponse](r, "MutePublishedTrack", RoomAdmin),
		"RoomService/UpdateParticipant":   inRoom[livekit.UpdateParticipantRequest, livekit.ParticipantInfo](r, "UpdateParticipant", RoomAdmin),
		"RoomService/UpdateSubscriptions": inRoom[livekit.UpdateSubscriptionsRequest, livekit.UpdateSubscriptionsResponse](r, "UpdateSubscriptions", RoomAdmin),
		"RoomService/SendData":            inRoom[livekit.SendDataRequest, livekit.SendDataResponse](r, "SendData", RoomAdmin),
		"RoomService/PerformRpc":          inRoom[livekit.PerformRpcRequest, livekit.PerformRpcResponse](r, "PerformRpc", RoomAdmin),
		"RoomService/MoveParticipant":     inRoom[livekit.MoveParticipantRequest, livekit.MoveParticipantResponse](r, "MoveParticipant", toOtherRoom),
		"RoomService/ForwardParticipant":  inRoom[livekit.ForwardParticipantRequest, livekit.ForwardParticipantResponse](r, "ForwardParticipant", toOtherRoom),
	}
}

func (r rooms) create(ctx context.Context, c *livekit.CreateRoomRequest) (*livekit.Room, error) {
	if !validName(c.Name) {
		return nil, status.Errorf(codes.InvalidArgument, "name must have 1 to %d bytes", state.MaxName)
	}
	record, err := r.mesh.Open(ctx, c.Name, &livekit.RoomConfiguration{
		Name: c.RoomPreset, EmptyTimeout: c.EmptyTimeout, DepartureTimeout: c.DepartureTimeout, MaxParticipants: c.MaxParticipants,
		MinPlayoutDelay: c.MinPlayoutDelay, MaxPlayoutDelay: c.MaxPlayoutDelay, SyncStreams: c.SyncStreams,
		Metadata: c.Metadata, Tags: c.Tags, Agents: c.Agents, Egress: c.Egress,
	})
	if err != nil {
		return nil, err
	}
	return r.mesh.Describe(record), nil
}

func validName(room string) bool { return room != "" && len(room) <= state.MaxName }

func (r rooms) delete(ctx context.Context, d *livekit.DeleteRoomRequest) (*livekit.DeleteRoomResponse, error) {
	record, err := r.record(d.Room)
	if err == nil {
		err = r.mesh.Close(ctx, record)
	}
	return new(livekit.DeleteRoomResponse), err
}

func (r rooms) setMetadata(ctx context.Context, u *livekit.UpdateRoomMetadataRequest) (*livekit.Room, error) {
	record, err := r.record(u.Room)
	if err == nil {
		record, err = r.mesh.SetMetadata(ctx, record, u.Metadata)
	}
	if err != nil {
		return nil, err
	}
	found, err := r.describe(ctx, []*meshpb.Room{record})
	if err != nil {
		return nil, err
	}
	return found[0], nil
}

func (r rooms) record(name string) (*meshpb.Room, error) {
	if record := r.mesh.Room(name); record != nil {
		return record, nil
	}
	return nil, status.Errorf(codes.NotFound, "requested room does not exist: %q", name)
}

func (r rooms) list(ctx context.Context, l *livekit.ListRoomsRequest) (*livekit.ListRoomsResponse, error) {
	var records []*meshpb.Room
	if len(l.Names) == 0 {
		records = slices.Collect(r.mesh.Rooms())
	}
	for i, name := range l.Names {
		if record := r.mesh.Room(name); record != nil && !slices.Contains(l.Names[:i], name) {
			records = append(records, record)
		}
	}
	out, err := r.describe(ctx, records)
	return &livekit.ListRoomsResponse{Rooms: out}, err
}

// describe returns rooms with the number of their participants. Any node that serves a room knows
// it, so each is asked once for all rooms that it can answer for. A failed node has no participants.
func (r rooms) describe(ctx context.Context, records []*meshpb.Room) ([]*livekit.Room, error) {
	out := make([]*livekit.Room, len(records))
	nodes := make([][]string, len(records)) // that may be asked, by record
	for i, record := range records {
		nodes[i] = r.nodesOf(record)
	}
	for {
		ask := make(map[string][]int) // records by the node to ask
		for i, record := range records {
			if out[i] == nil && len(nodes[i]) == 0 {
				out[i] = r.mesh.Describe(record) // nobody is in the room
			}
			if out[i] == nil {
				ask[nodes[i][0]] = append(ask[nodes[i][0]], i)
			}
		}
		if len(ask) == 0 {
			return out, nil
		}
		var wg sync.WaitGroup
		var unanswered sync.Map // error by node
		for node, list := range ask {
			wg.Go(func() {
				if err := r.describeOn(ctx, node, records, list, out); err != nil && !nodeFailed(err) {
					unanswered.Store(node, err)
				}
			})
		}
		wg.Wait()
		for node, list := range ask {
			_, bad := unanswered.Load(node)
			for _, i := range list {
				nodes[i] = nodes[i][1:]
				if bad && len(nodes[i]) == 0 {
					return nil, status.Errorf(codes.Unavailable, "node %s, which serves room %q, does not answer; retry", node, records[i].Name)
				}
			}
		}
	}
}

// describeOn asks a node for rooms, and writes those that are open there to out.
func (r rooms) describeOn(ctx context.Context, node string, records []*meshpb.Room, list []int, out []*livekit.Room) error {
	request := new(livekit.ListRoomsRequest)
	for _, i := range list {
		request.Names = append(request.Names, records[i].Name)
	}
	answer := new(livekit.ListRoomsResponse)
	if _, err := r.ask(ctx, node, &meshpb.RoomCall{Method: "ListRooms"}, request, answer); err != nil {
		return err
	}
	for _, room := range answer.Rooms {
		for _, i := range list {
			if records[i].Sid == room.Sid {
				room.Metadata = records[i].GetSettings().GetMetadata() // the node may not have told the room yet
				out[i] = room
			}
		}
	}
	return nil
}

// nodesOf lists the nodes that serve a room: this one first, and last those that probably would not answer.
func (r rooms) nodesOf(record *meshpb.Room) []string {
	var heard, quiet []string
	for _, node := range state.ServingNodes(record) {
		switch {
		case node == r.mesh.Self():
			heard = slices.Insert(heard, 0, node)
		case r.mesh.Hears(node):
			heard = append(heard, node)
		default:
			quiet = append(quiet, node)
		}
	}
	return append(heard, quiet...)
}

// participants returns an empty list for a room that does not exist, as LiveKit's server does.
func (r rooms) participants(ctx context.Context, l *livekit.ListParticipantsRequest) (*livekit.ListParticipantsResponse, error) {
	out := new(livekit.ListParticipantsResponse)
	record := r.mesh.Room(l.Room)
	if record == nil {
		return out, nil
	}
	_, err := r.forward(ctx, record, "ListParticipants", l, out)
	return out, err
}

// inRoom returns a method that a node with the room carries out.
func inRoom[In, Out any, Request interface {
	*In
	proto.Message
	GetRoom() string
}, Response interface {
	*Out
	proto.Message
}](r rooms, name string, missing Grant) Method {
	return NewMethod(missing, func(ctx context.Context, request Request) (Response, error) {
		record, err := r.record(request.GetRoom())
		if err != nil {
			return nil, err
		}
		if to, moves := proto.Message(request).(interface{ GetDestinationRoom() string }); moves && !validName(to.GetDestinationRoom()) {
			return nil, status.Errorf(codes.InvalidArgument, "destination_room must have 1 to %d bytes", state.MaxName)
		}
		out := Response(new(Out))
		open, err := r.forward(ctx, record, name, request, out)
		if err == nil && !open && name != "SendData" { // data for nobody has arrived
			err = status.Errorf(codes.NotFound, "participant does not exist: nobody is in room %q", record.Name)
		}
		if name == "PerformRpc" && status.Code(err) == codes.DeadlineExceeded { // the caller's time is over
			err = status.Error(codes.Aborted, "RpcError 1502: Response timeout")
		}
		return out, err
	})
}

// forward has a node that serves the room carry out a method. open is false if the room is not
// open anywhere, so that it has no participants. Another node is asked only if the first one
// cannot have begun.
//
// For a read, a failed node has no participants. A write that may concern one of them is refused instead:
// they are about to resume elsewhere, and must not escape a removal or a mute.
func (r rooms) forward(ctx context.Context, record *meshpb.Room, method string, request, answer proto.Message) (open bool, err error) {
	nodes := r.nodesOf(record)
	var unreachable []string
	for moves := 0; len(nodes) > 0; {
		node := nodes[0]
		nodes = nodes[1:]
		a, failed := r.ask(ctx, node, &meshpb.RoomCall{Room: record.Name, Epoch: record.Epoch, Method: method}, request, answer)
		code := status.Code(failed)
		silent := ctx.Err() == nil && (code == codes.DeadlineExceeded || code == codes.Canceled)
		_, down := errors.AsType[*UnreachableError](failed)
		switch {
		case nodeFailed(failed) && ReadOnly(method):
		case down:
			err, unreachable = failed, append(unreachable, node)
		case code == codes.Unavailable:
			err = failed // names its own cause, which may be another node
		case code == codes.Unimplemented || silent && ReadOnly(method):
			err = status.Errorf(codes.Unavailable, "node %s, which serves room %q, does not answer: %s", node, record.Name, status.Convert(failed).Message())
		case silent && method != "PerformRpc": // there the participant does not answer
			return true, status.Errorf(codes.Unavailable, "node %s, which serves room %q, has not answered and may still carry this out: look before you try again", node, record.Name)
		case failed != nil:
			return true, failed
		case slices.Contains(unreachable, a.Node):
		case a.Node != "" && moves < len(nodes)+2: // participants can move while they are looked for
			moves++
			nodes = append([]string{a.Node}, slices.DeleteFunc(nodes, func(n string) bool { return n == a.Node })...)
		case !a.Absent:
			return true, nil
		}
	}
	return false, err
}

// ReadOnly reports whether a method that a room carries out changes nothing.
func ReadOnly(method string) bool { return method == "ListParticipants" || method == "GetParticipant" }

func (r rooms) ask(ctx context.Context, node string, c *meshpb.RoomCall, request, answer proto.Message) (*meshpb.RoomAnswer, error) {
	b, err := proto.Marshal(request)
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	c.Request = b
	if c.Method != "PerformRpc" && c.Method != TransferMethod { // which wait for a client
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, askTimeout)
		defer cancel()
	}
	a, err := r.mesh.Call(ctx, node, c)
	if err != nil {
		return nil, err
	}
	if a.Node == "" && !a.Absent {
		err = proto.Unmarshal(a.Answer, answer)
	}
	return a, err
}
