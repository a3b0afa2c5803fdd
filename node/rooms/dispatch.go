package rooms

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/api"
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

// dispatcher sends a call to the node that must execute it.
type dispatcher struct{ service *Service }

func (d dispatcher) cluster() *cluster.Cluster { return d.service.mesh.Cluster() }

// find returns the record of a committed or provisional room, or nil.
func (d dispatcher) find(ctx context.Context, name string) *meshpb.Room {
	if record := d.service.mesh.State().Room(name); record != nil || !validName(name) {
		return record
	}
	return d.provisional(ctx, name)
}

func (d dispatcher) record(ctx context.Context, name string) (*meshpb.Room, error) {
	if record := d.find(ctx, name); record != nil {
		return record, nil
	}
	return nil, status.Errorf(codes.NotFound, "requested room does not exist: %q", name)
}

// commitWindow is how long a peer's room can stay provisional after an election, with a margin for retries.
const commitWindow = 5 * time.Second

// provisional returns the record of a room that this node or a peer has opened without a quorum, or nil.
func (d dispatcher) provisional(ctx context.Context, name string) *meshpb.Room {
	record := d.service.Unrecorded(name)
	if record == nil && d.service.mesh.Raft().Stable() < commitWindow {
		record, _ = d.service.ask(ctx, name, d.service.mesh.Peers())
	}
	if record.GetEpoch() > 0 { // it has just been committed, or its node has missed the closing
		return d.service.mesh.State().Room(name)
	}
	return record
}

// nodesOf lists the nodes that serve a room. The local node comes first, and nodes that are unlikely to respond come
// last.
func (d dispatcher) nodesOf(record *meshpb.Room) []string {
	var reachable, unreachable []string
	for _, node := range state.ServingNodes(record) {
		switch {
		case node == d.cluster().Self():
			reachable = slices.Insert(reachable, 0, node)
		case d.cluster().Health(node).Responsive():
			reachable = append(reachable, node)
		default:
			unreachable = append(unreachable, node)
		}
	}
	return append(reachable, unreachable...)
}

// unlistedNodes returns the reachable nodes that have a room open although its record does not list them. A node that
// takes over a room without a quorum is listed only once the quorum is back, and a standby is never listed.
func (d dispatcher) unlistedNodes(ctx context.Context, record *meshpb.Room) (found []string) {
	listed := state.ServingNodes(record)
	nodes := slices.DeleteFunc(append([]string{d.cluster().Self()}, d.cluster().Peers()...), func(node string) bool {
		return slices.Contains(listed, node) || !d.cluster().Health(node).Responsive()
	})
	open := make([]bool, len(nodes))
	var wg sync.WaitGroup
	for i, node := range nodes {
		d.service.cfg.Faults.Unit(fault.APICall, nil, "method", "HoldsRoom").Go(&wg, func() {
			c := call{method{name: string(holdsRoom)}, new(livekit.Room), new(livekit.Room)}
			a, err := d.callNode(ctx, node, record, c)
			// An unrelated node's failure must not fail the call.
			open[i] = err == nil && !a.Absent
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

// forward executes a method on a node that serves the room. The result open is false if the room is not open on any
// node and therefore has no participants. The call is retried on another node only if the previous node cannot have
// started executing it.
//
// Reads treat a failed node as having no participants. A write that may affect a participant of a failed node is
// rejected instead: that participant is about to resume on another node and must not escape being removed or muted.
func (d dispatcher) forward(ctx context.Context, record *meshpb.Room, c call) (open bool, err error) {
	return d.forwardTo(ctx, d.nodesOf(record), record, c)
}

func (d dispatcher) forwardTo(ctx context.Context, nodes []string, record *meshpb.Room, c call) (open bool, err error) {
	return askInTurn(ctx, nodes, record.Name, c.kind, func(node string) (*meshpb.RoomAnswer, error) {
		return d.callNode(ctx, node, record, c)
	})
}

// askInTurn follows the nodes' redirects until one has executed the call. Its results are those of forward.
func askInTurn(
	ctx context.Context, nodes []string, room string, kind callKind, ask func(node string) (*meshpb.RoomAnswer, error),
) (open bool, err error) {
	var unreachable []string
	referrers := make(map[string]string) // by the node that they have named
	for moves := 0; len(nodes) > 0; {
		node := nodes[0]
		nodes = nodes[1:]
		a, failed := ask(node)
		code := status.Code(failed)
		answered := len(status.Convert(failed).Details()) > 0 // only a handler adds details, such as a phone's SIP status
		timedOut := !answered && ctx.Err() == nil && (code == codes.DeadlineExceeded || code == codes.Canceled)
		_, down := errors.AsType[*cluster.UnreachableError](failed)
		switch {
		case nodeFailed(failed) && kind == reads:
		case down:
			err, unreachable = failed, append(unreachable, node)
		case code == codes.Unavailable:
			err = failed // the error already names the cause, which may be another node
		case code == codes.Unimplemented || timedOut && kind == reads:
			err = status.Errorf(codes.Unavailable,
				"node %s, which serves room %q, is not responding: %s", node, room,
				status.Convert(failed).Message())
		case timedOut && kind != awaitsClient: // that timeout is caused by the participant, not the node
			return true, status.Errorf(codes.Unavailable, "node %s, which serves room %q, did not respond and "+
				"may still execute the request; check the room's state before you retry", node, room)
		case failed != nil:
			return true, failed
		case slices.Contains(unreachable, a.Node):
		case a.Node != "" && moves < len(nodes)+2: // a participant can move between nodes during the lookup
			moves++
			referrers[a.Node] = node
			nodes = append([]string{a.Node}, slices.DeleteFunc(nodes, func(n string) bool { return n == a.Node })...)
		case a.Node != "":
			return true, status.Errorf(codes.Unavailable,
				"the participant is migrating between the nodes of room %q; retry", room)
		case !a.Absent:
			return true, nil
		case referrers[node] != "": // the node has restarted, and the participant may have resumed elsewhere
			nodes = slices.Insert(nodes, 0, referrers[node])
			delete(referrers, node)
		}
	}
	return false, err
}

// targets returns the instance of a room that a call concerns, and the nodes to ask.
func (d dispatcher) targets(ctx context.Context, name string) (*meshpb.Room, []string, error) {
	if here := d.service.Find(name); here != nil && api.IsOnThisNode(ctx) {
		return &meshpb.Room{Name: name, Epoch: here.Epoch()}, []string{d.cluster().Self()}, nil
	}
	record, err := d.record(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	return record, d.nodesOf(record), nil
}

// callOccupied is like forward, for a call that concerns a participant and so fails if the room is empty.
func (d dispatcher) callOccupied(ctx context.Context, room string, c call) error {
	record, nodes, err := d.targets(ctx, room)
	if err != nil {
		return err
	}
	if to, moves := c.request.(interface{ GetDestinationRoom() string }); moves && !validName(to.GetDestinationRoom()) {
		return status.Errorf(codes.InvalidArgument, "destination_room must be 1 to %d bytes long", state.MaxName)
	}
	open, err := d.forwardTo(ctx, nodes, record, c)
	if err == nil && !open {
		return status.Errorf(codes.NotFound, "participant does not exist: room %q is empty", record.Name)
	}
	return err
}

// CallParticipant implements feature.Rooms.
func (s *Service) CallParticipant(ctx context.Context, room, name string, request, response proto.Message) error {
	return dispatcher{s}.callOccupied(ctx, room, call{method{name: name, kind: awaitsPhone}, request, response})
}

// ServingNodes implements feature.Rooms.
func (s *Service) ServingNodes(record *meshpb.Room) []string { return dispatcher{s}.nodesOf(record) }

func nodeFailed(err error) bool {
	e, ok := errors.AsType[*cluster.UnreachableError](err)
	return ok && e.Failed
}

func (d dispatcher) callNode(
	ctx context.Context, node string, record *meshpb.Room, c call,
) (*meshpb.RoomAnswer, error) {
	b, err := proto.Marshal(c.request)
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	if len(b) > maxNodeMessageSize {
		return nil, status.Errorf(codes.InvalidArgument,
			"a %s request is limited to %d bytes, got %d", c.name, maxNodeMessageSize, len(b))
	}
	if c.kind == reads || c.kind == writes {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, nodeCallTimeout)
		defer cancel()
	}
	encoded := &meshpb.RoomCall{Room: record.GetName(), Epoch: record.GetEpoch(), Method: c.name, Request: b}
	a, err := d.cluster().Call(ctx, node, encoded)
	d.enforceRevoked(node, a)
	if err != nil {
		return nil, err
	}
	if a.Node == "" && !a.Absent {
		err = proto.Unmarshal(a.Answer, c.response)
	}
	return a, err
}
