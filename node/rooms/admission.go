package rooms

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/mesh/view"
	"maille/node/limits/overload"
	"maille/placement"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// unserveTimeout limits how long a refusal waits for this node to be removed from the room's record. It allows for a
// commit with a 300 ms RTT, and is shorter than the time that an entry node waits.
const unserveTimeout = time.Second

// ErrOverloaded means that all nodes that may serve a room refuse the work.
var ErrOverloaded = status.Error(codes.Unavailable, "all nodes that may serve this room are overloaded; retry later")

// Admit returns an error if this node is too busy for a new participant in a room that placement has assigned to it.
// If the room is not open here, Admit then withdraws the assignment, so that the next node does not mistake the room for
// a running meeting.
func (s *Service) Admit(ctx context.Context, record *meshpb.Room) error {
	work := overload.Join
	if !s.running(record) {
		work = overload.Room
	}
	err := s.cfg.Overload.Admit(work)
	if err != nil && record.Epoch > 0 && s.Find(record.Name) == nil && s.mesh.Quorum() {
		ctx, cancel := context.WithTimeout(ctx, unserveTimeout)
		defer cancel()
		// If this fails, the leader removes the node once it is idle, or closes the empty room.
		_, _ = s.mesh.Submit(ctx, &meshpb.Command{Body: &meshpb.Command_UnserveRoom{UnserveRoom: &meshpb.UnserveRoom{
			Name: record.Name, Epoch: record.Epoch, Node: s.cfg.Config.Name,
		}}})
	}
	return err
}

// running reports whether a room is open on this node or assigned to another one. record may be nil.
func (s *Service) running(record *meshpb.Room) bool {
	other := func(node string) bool { return node != s.cfg.Config.Name }
	return s.Find(record.GetName()) != nil || slices.ContainsFunc(state.ServingNodes(record), other)
}

// Overloaded returns the nodes that are known to refuse a new participant in a room.
func (s *Service) Overloaded(name string) (nodes []string) {
	work := s.workFor(name)
	for _, n := range s.mesh.Members().Nodes {
		level := n.Load.Overload
		if n.Name == s.cfg.Config.Name {
			level = s.cfg.Overload.Level()
		}
		if n.State == view.Serving && work.RefusedAt(level) {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}

func (s *Service) workFor(name string) overload.Work {
	if s.Find(name) == nil && len(state.ServingNodes(s.mesh.State().Room(name))) == 0 {
		return overload.Room
	}
	return overload.Join
}

// CheckLoad returns ErrOverloaded if gossip shows that no node would admit a new participant. Calling it before Place
// avoids creating a room that no node will serve, which would send webhooks and start agents.
func (s *Service) CheckLoad(req placement.Request) error {
	overloaded := s.Overloaded(req.Room)
	if len(overloaded) == 0 || s.mesh.Placement().Check(req) != nil {
		return nil
	}
	if req.Avoid = slices.Concat(req.Avoid, overloaded); s.mesh.Placement().Check(req) == nil {
		return nil
	}
	_ = s.cfg.Overload.Admit(s.workFor(req.Room)) // counts the refusal
	return ErrOverloaded
}
