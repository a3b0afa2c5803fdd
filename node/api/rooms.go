package api

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// nodeCallTimeout limits a call to a single node, which leaves time to retry on another node.
const nodeCallTimeout = 2 * time.Second

// maxNodeMessageSize limits the requests to another node and its responses to ListRooms, in bytes. A gRPC message can
// have 4 MiB.
const maxNodeMessageSize = 3 << 20

// Mesh is the part of the node that RoomService depends on. Its methods return gRPC status errors.
type Mesh interface {
	Self() string
	// Room returns the record of a committed room, or nil. Rooms yields all of them.
	Room(name string) *meshpb.Room
	Rooms() iter.Seq[*meshpb.Room]
	// Provisional returns the record of a room that this node or a peer has opened without a quorum, or nil.
	Provisional(ctx context.Context, name string) *meshpb.Room
	// Open returns a room's record. If the room does not exist, Open creates it from the preset named by c.Name.
	Open(ctx context.Context, name string, c *livekit.RoomConfiguration) (*meshpb.Room, error)
	Close(ctx context.Context, record *meshpb.Room) error
	SetMetadata(ctx context.Context, record *meshpb.Room, metadata string) (*meshpb.Room, error)
	// Describe returns the client-facing description of a room, without participants.
	Describe(record *meshpb.Room) *livekit.Room
	// Call executes a method on the given node, which may be the local node. A *cluster.UnreachableError
	// guarantees that the node did not start executing the method.
	Call(ctx context.Context, node string, c *meshpb.RoomCall) (*meshpb.RoomAnswer, error)
	// Responsive reports whether node is the local node or has a live link to it.
	Responsive(node string) bool
	// Peers returns the nodes that are linked to the local node.
	Peers() []string
	// Allows reports whether a room is in the scope of an API key.
	Allows(key, room string) bool
	// Revoke revokes the tokens that were issued before revoke_token_ts, for a participant who is not in the room.
	Revoke(q *livekit.RoomParticipantIdentity) error
	Faults() *fault.Monitor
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
		"RoomService/RemoveParticipant":   NewMethod(RoomAdmin, r.remove),
		"RoomService/MutePublishedTrack":  inRoom[livekit.MuteRoomTrackRequest, livekit.MuteRoomTrackResponse](r, "MutePublishedTrack", RoomAdmin),
		"RoomService/UpdateParticipant":   inRoom[livekit.UpdateParticipantRequest, livekit.ParticipantInfo](r, "UpdateParticipant", RoomAdmin),
		"RoomService/UpdateSubscriptions": inRoom[livekit.UpdateSubscriptionsRequest, livekit.UpdateSubscriptionsResponse](r, "UpdateSubscriptions", RoomAdmin),
		"RoomService/SendData":            inRoom[livekit.SendDataRequest, livekit.SendDataResponse](r, "SendData", RoomAdmin),
		"RoomService/PerformRpc":          inRoom[livekit.PerformRpcRequest, livekit.PerformRpcResponse](r, "PerformRpc", RoomAdmin),
		"RoomService/MoveParticipant":     inRoom[livekit.MoveParticipantRequest, livekit.MoveParticipantResponse](r, "MoveParticipant", destinationRoomGrant),
		"RoomService/ForwardParticipant":  inRoom[livekit.ForwardParticipantRequest, livekit.ForwardParticipantResponse](r, "ForwardParticipant", destinationRoomGrant),
	}
}

func (r rooms) create(ctx context.Context, c *livekit.CreateRoomRequest) (*livekit.Room, error) {
	if !validName(c.Name) {
		return nil, status.Errorf(codes.InvalidArgument, "name must be 1 to %d bytes long", state.MaxName)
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
	record, err := r.record(ctx, d.Room)
	if err == nil {
		err = r.mesh.Close(ctx, record)
	}
	return new(livekit.DeleteRoomResponse), err
}

func (r rooms) setMetadata(ctx context.Context, u *livekit.UpdateRoomMetadataRequest) (*livekit.Room, error) {
	record, err := r.record(ctx, u.Room)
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

// find returns the record of a committed or provisional room, or nil.
func (r rooms) find(ctx context.Context, name string) *meshpb.Room {
	if record := r.mesh.Room(name); record != nil || !validName(name) {
		return record
	}
	return r.mesh.Provisional(ctx, name)
}

func (r rooms) record(ctx context.Context, name string) (*meshpb.Room, error) {
	if record := r.find(ctx, name); record != nil {
		return record, nil
	}
	return nil, status.Errorf(codes.NotFound, "requested room does not exist: %q", name)
}

func (r rooms) list(ctx context.Context, l *livekit.ListRoomsRequest) (*livekit.ListRoomsResponse, error) {
	var records []*meshpb.Room
	if len(l.Names) == 0 {
		records = slices.Collect(r.mesh.Rooms())
	}
	listed := make(map[string]bool)
	for _, name := range l.Names {
		if record := r.mesh.Room(name); record != nil && !listed[name] {
			records, listed[name] = append(records, record), true
		}
	}
	if key, ok := Key(ctx); ok {
		records = slices.DeleteFunc(records, func(record *meshpb.Room) bool { return !r.mesh.Allows(key, record.Name) })
	}
	out, err := r.describe(ctx, records)
	return &livekit.ListRoomsResponse{Rooms: out}, err
}

// describe returns the rooms with their participant counts. Every node that serves a room knows the count, so each node
// is queried once for all the rooms it can answer for. A failed node is treated as having no participants.
func (r rooms) describe(ctx context.Context, records []*meshpb.Room) ([]*livekit.Room, error) {
	out := make([]*livekit.Room, len(records))
	nodes := make([][]string, len(records)) // nodes left to query, per record
	for i, record := range records {
		nodes[i] = r.nodesOf(record)
	}
	for {
		ask := make(map[string][]int) // record indexes, by node to query
		for i, record := range records {
			if out[i] == nil && len(nodes[i]) == 0 {
				out[i] = r.mesh.Describe(record) // the room is empty
			}
			if out[i] == nil {
				ask[nodes[i][0]] = append(ask[nodes[i][0]], i)
			}
		}
		if len(ask) == 0 {
			return out, nil
		}
		var wg sync.WaitGroup
		var unanswered sync.Map // errors, by node
		for node, list := range ask {
			r.mesh.Faults().Unit(fault.APICall, func(err error) { unanswered.Store(node, err) }, "method", "ListRooms").Go(&wg, func() {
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
					return nil, status.Errorf(codes.Unavailable, "node %s, which serves room %q, is not responding; retry", node, records[i].Name)
				}
			}
		}
	}
}

// roomOverhead is the size in bytes by which a room's description can exceed its record, mostly for the list of codecs.
const roomOverhead = 512

// describeOn queries one node for rooms and stores those that are open on that node in out. It asks in batches whose
// response fits in a message, even from an older release that includes the metadata.
func (r rooms) describeOn(ctx context.Context, node string, records []*meshpb.Room, list []int, out []*livekit.Room) error {
	for len(list) > 0 {
		request, bySid := new(livekit.ListRoomsRequest), make(map[string]int)
		for size := 0; len(list) > 0; list = list[1:] {
			record := records[list[0]]
			if size += proto.Size(record) + roomOverhead; size > maxNodeMessageSize && len(bySid) > 0 {
				break
			}
			request.Names, bySid[record.Sid] = append(request.Names, record.Name), list[0]
		}
		answer := new(livekit.ListRoomsResponse)
		if _, err := r.callNode(ctx, node, &meshpb.RoomCall{Method: "ListRooms"}, request, answer); err != nil {
			return err
		}
		for _, room := range answer.Rooms {
			if i, ok := bySid[room.Sid]; ok {
				room.Metadata = r.mesh.Describe(records[i]).Metadata
				out[i] = room
			}
		}
	}
	return nil
}

// nodesOf lists the nodes that serve a room. The local node comes first, and nodes that are unlikely to respond come
// last.
func (r rooms) nodesOf(record *meshpb.Room) []string {
	var reachable, unreachable []string
	for _, node := range state.ServingNodes(record) {
		switch {
		case node == r.mesh.Self():
			reachable = slices.Insert(reachable, 0, node)
		case r.mesh.Responsive(node):
			reachable = append(reachable, node)
		default:
			unreachable = append(unreachable, node)
		}
	}
	return append(reachable, unreachable...)
}

// unlistedNodes returns the reachable nodes that have a room open although its record does not list them. A node that
// takes over a room without a quorum is listed only once the quorum is back, and a standby is never listed.
func (r rooms) unlistedNodes(ctx context.Context, record *meshpb.Room) (found []string) {
	listed := state.ServingNodes(record)
	nodes := slices.DeleteFunc(append([]string{r.mesh.Self()}, r.mesh.Peers()...), func(node string) bool {
		return slices.Contains(listed, node) || !r.mesh.Responsive(node)
	})
	open := make([]bool, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		r.mesh.Faults().Unit(fault.APICall, nil, "method", "HoldsRoom").Go(&wg, func() {
			call := &meshpb.RoomCall{Room: record.Name, Epoch: record.Epoch, Method: "HoldsRoom"}
			a, err := r.callNode(ctx, node, call, new(livekit.Room), new(livekit.Room))
			open[i] = err == nil && !a.Absent // an unrelated node's failure, or an older release, must not fail the call
		})
	}
	wg.Wait()
	for i, node := range nodes {
		if open[i] {
			found = append(found, node)
		}
	}
	return found
}

// participants returns an empty list for a room that does not exist, as LiveKit's server does.
func (r rooms) participants(ctx context.Context, l *livekit.ListParticipantsRequest) (*livekit.ListParticipantsResponse, error) {
	out := new(livekit.ListParticipantsResponse)
	record := r.find(ctx, l.Room)
	if record == nil {
		return out, nil
	}
	_, err := r.forward(ctx, record, "ListParticipants", l, out)
	if status.Code(err) != codes.ResourceExhausted {
		return out, err
	}
	// The list does not fit in one message between nodes. Older releases cannot send it in pages.
	for after, tooLarge := "", err; ; after = out.Participants[len(out.Participants)-1].Identity {
		page := new(livekit.ListParticipantsResponse)
		open, err := r.forward(ctx, record, "ListParticipantsAfter", &livekit.RoomParticipantIdentity{Room: l.Room, Identity: after}, page)
		if err != nil || !open {
			return nil, cmp.Or(err, tooLarge)
		}
		if len(page.Participants) == 0 {
			return out, nil
		}
		out.Participants = append(out.Participants, page.Participants...)
	}
}

// remove implements RemoveParticipant. An explicit revoke_token_ts also applies to a participant who is not in the room,
// or whose room has closed. The response is then NotFound, as from LiveKit's server.
func (r rooms) remove(ctx context.Context, q *livekit.RoomParticipantIdentity) (*livekit.RemoveParticipantResponse, error) {
	out := new(livekit.RemoveParticipantResponse)
	err := CallParticipant(ctx, r.mesh, q.Room, "RemoveParticipant", q, out)
	if status.Code(err) == codes.NotFound && q.RevokeTokenTs != 0 && validName(q.Room) && validName(q.Identity) {
		return out, cmp.Or(r.mesh.Revoke(q), err)
	}
	return out, err
}

// inRoom returns a method that is executed by a node that serves the room.
func inRoom[In, Out any, Request interface {
	*In
	proto.Message
	GetRoom() string
}, Response interface {
	*Out
	proto.Message
}](r rooms, name string, missing Grant) Method {
	return NewMethod(missing, func(ctx context.Context, request Request) (Response, error) {
		record, err := r.record(ctx, request.GetRoom())
		if err != nil {
			return nil, err
		}
		if to, moves := proto.Message(request).(interface{ GetDestinationRoom() string }); moves && !validName(to.GetDestinationRoom()) {
			return nil, status.Errorf(codes.InvalidArgument, "destination_room must be 1 to %d bytes long", state.MaxName)
		}
		out := Response(new(Out))
		open, err := r.forward(ctx, record, name, request, out)
		switch {
		case err != nil || open:
		case name == "SendData": // it succeeds for an empty room, so the caller would not notice an outdated record
			_, err = r.forwardTo(ctx, r.unlistedNodes(ctx, record), record, name, request, out)
		default:
			err = errEmpty(record)
		}
		if name == "PerformRpc" && status.Code(err) == codes.DeadlineExceeded { // the caller's deadline expired
			err = status.Error(codes.Aborted, "RpcError 1502: Response timeout")
		}
		return out, err
	})
}

// forward executes a method on a node that serves the room. The result open is false if the room is not open on any
// node and therefore has no participants. The call is retried on another node only if the previous node cannot have
// started executing it.
//
// Reads treat a failed node as having no participants. A write that may affect a participant of a failed node is
// rejected instead: that participant is about to resume on another node and must not escape being removed or muted.
func (r rooms) forward(ctx context.Context, record *meshpb.Room, method string, request, answer proto.Message) (open bool, err error) {
	return r.forwardTo(ctx, r.nodesOf(record), record, method, request, answer)
}

func (r rooms) forwardTo(ctx context.Context, nodes []string, record *meshpb.Room, method string, request, answer proto.Message) (open bool, err error) {
	var unreachable []string
	for moves := 0; len(nodes) > 0; {
		node := nodes[0]
		nodes = nodes[1:]
		a, failed := r.callNode(ctx, node, &meshpb.RoomCall{Room: record.Name, Epoch: record.Epoch, Method: method}, request, answer)
		code := status.Code(failed)
		timedOut := ctx.Err() == nil && (code == codes.DeadlineExceeded || code == codes.Canceled)
		_, down := errors.AsType[*cluster.UnreachableError](failed)
		switch {
		case nodeFailed(failed) && ReadOnly(method):
		case down:
			err, unreachable = failed, append(unreachable, node)
		case code == codes.Unavailable:
			err = failed // the error already names the cause, which may be another node
		case code == codes.Unimplemented || timedOut && ReadOnly(method):
			err = status.Errorf(codes.Unavailable, "node %s, which serves room %q, is not responding: %s", node, record.Name, status.Convert(failed).Message())
		case timedOut && method != "PerformRpc": // a PerformRpc timeout is caused by the participant, not the node
			return true, status.Errorf(codes.Unavailable, "node %s, which serves room %q, did not respond and may still execute the request; check the room's state before you retry", node, record.Name)
		case failed != nil:
			return true, failed
		case slices.Contains(unreachable, a.Node):
		case a.Node != "" && moves < len(nodes)+2: // a participant can move between nodes during the lookup
			moves++
			nodes = append([]string{a.Node}, slices.DeleteFunc(nodes, func(n string) bool { return n == a.Node })...)
		case a.Node != "":
			return true, status.Errorf(codes.Unavailable, "the participant is migrating between the nodes of room %q; retry", record.Name)
		case !a.Absent:
			return true, nil
		}
	}
	return false, err
}

// CallParticipant executes a method on the node that serves a participant of a room, following redirects.
func CallParticipant(ctx context.Context, mesh Mesh, room, method string, request, answer proto.Message) error {
	r := rooms{mesh}
	record, err := r.record(ctx, room)
	if err != nil {
		return err
	}
	open, err := r.forward(ctx, record, method, request, answer)
	if err == nil && !open {
		return errEmpty(record)
	}
	return err
}

func errEmpty(record *meshpb.Room) error {
	return status.Errorf(codes.NotFound, "participant does not exist: room %q is empty", record.Name)
}

// ServingNodes lists the nodes that serve a room, in the order in which to call them.
func ServingNodes(mesh Mesh, record *meshpb.Room) []string { return rooms{mesh}.nodesOf(record) }

func nodeFailed(err error) bool {
	e, ok := errors.AsType[*cluster.UnreachableError](err)
	return ok && e.Failed
}

// ReadOnly reports whether a room method leaves all state unchanged.
func ReadOnly(method string) bool {
	return method == "ListParticipants" || method == "ListParticipantsAfter" || method == "GetParticipant"
}

func (r rooms) callNode(ctx context.Context, node string, c *meshpb.RoomCall, request, answer proto.Message) (*meshpb.RoomAnswer, error) {
	b, err := proto.Marshal(request)
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	if len(b) > maxNodeMessageSize {
		return nil, status.Errorf(codes.InvalidArgument, "a %s request is limited to %d bytes, got %d", c.Method, maxNodeMessageSize, len(b))
	}
	c.Request = b
	if c.Method != "PerformRpc" && c.Method != "TransferSIPParticipant" { // these two methods wait for a client
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, nodeCallTimeout)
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
