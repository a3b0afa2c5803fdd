package rooms

import (
	"context"
	"slices"
	"sync"

	"maille/mesh/view"
	"maille/node/room"
	"maille/node/room/exchange"
	"maille/node/util/rendezvous"
	"maille/placement/consensus"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

const (
	// maxStandbyCandidates limits the nodes that are asked to be a room's standby, and thus the search for it. At most
	// half are preferred for being in the same region, so that the search also reaches the choices of other regions.
	maxStandbyCandidates = 8
	// maxRoomsWithStandby is the number of open rooms above which a node asks for no more standbys. Each takes one of a
	// link's 4,096 channels, which the rooms that span nodes need too.
	maxRoomsWithStandby = 3000
)

// rankStandbys orders nodes by rendezvous hashing, which spreads rooms evenly and gives all nodes the same order. Nodes
// in the given region come first, because they are close and would take over the clients. Draining nodes come last.
func rankStandbys(name, region string, nodes []view.Node) []string {
	rendezvous.Sort(name+"\x00", nodes)
	var near, others, draining []string
	for _, n := range nodes {
		switch {
		case n.State != view.Serving:
			draining = append(draining, n.Name)
		case n.Region == region && len(near) < maxStandbyCandidates/2:
			near = append(near, n.Name)
		default:
			others = append(others, n.Name)
		}
	}
	return slices.Concat(near, others, draining)[:min(len(nodes), maxStandbyCandidates)]
}

// members returns the names, regions and states of the nodes. It is cached, because every room asks at every tick.
func (e env) members() view.Snapshot {
	if cached := e.s.members.Load(); cached != nil {
		return *cached
	}
	return e.s.mesh.Members()
}

func (e env) Standbys(record *meshpb.Room) []string {
	var nodes []view.Node
	for _, n := range e.members().Nodes {
		if n.Name != e.Self() && n.State != view.Left && e.Responsive(n.Name) &&
			state.Allowed(record.Settings, n.Region) {
			nodes = append(nodes, n)
		}
	}
	if len(nodes) == 0 || e.s.open.count() > maxRoomsWithStandby {
		return nil
	}
	return rankStandbys(record.Name, e.Region(), nodes)
}

func (e env) Draining(node string) bool {
	member, ok := e.members().Node(node)
	return ok && member.State != view.Serving
}

func (e env) Isolated() bool {
	members := e.members()
	if slices.ContainsFunc(members.Nodes, func(n view.Node) bool { return e.Responsive(n.Name) }) {
		return false
	}
	return slices.ContainsFunc(e.s.mesh.Raft().Servers(), func(s consensus.Server) bool {
		n, known := members.Node(s.Name)
		return s.Name != e.Self() && (!known || n.State != view.Left)
	})
}

func (e env) Idle(r *room.Room) {
	rs := e.s.open
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if s := rs.open[r.Name()]; s != nil && s.room == r && r.Standby() {
		rs.dropStandby(r)
	}
}

// dropStandby closes a standby. The caller holds mu.
func (rs *registry) dropStandby(r *room.Room) {
	delete(rs.open, r.Name())
	rs.closeLater(r, livekit.DisconnectReason_ROOM_CLOSED, livekit.LeaveRequest_RECONNECT)
}

func (rs *registry) count() int {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return len(rs.open)
}

// standBy opens a room as a standby if a peer's message asks for that. Otherwise it returns nil.
func (s *Service) standBy(peer, name string, msg []byte) *room.Room {
	record, st := exchange.StandbyFor(msg), s.mesh.State()
	if record == nil || record.Name != name {
		return nil
	}
	// A standby can become the room that clients join, so Raft's record takes precedence over the peer's.
	known := st.Room(name)
	switch {
	case known != nil:
		record = known
	case record.Epoch > 0 && record.Epoch <= st.Epoch(): // the room has closed
		return nil
	}
	if region := (env{s}).RegionOf(peer); region == "" || !state.Allowed(record.Settings, region) {
		return nil
	}
	r, err := s.open.openRoom(record, true)
	if err != nil {
		return nil
	}
	s.open.recorded(known)
	return r
}

// handOver waits until other nodes hold the records of all rooms on this node.
func (s *Service) handOver(ctx context.Context) {
	var wg sync.WaitGroup
	for _, r := range s.open.all() {
		s.cfg.Faults.Unit(fault.Room, nil, "room", r.Name()).Go(&wg, func() { r.Sessions.AwaitCopy(ctx) })
	}
	wg.Wait()
}
