package rebalance

import (
	"context"
	"errors"
	"time"

	"maille/mesh/view"
	"maille/node/cluster"
	"maille/node/room"
	"maille/placement/policy"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

const (
	// callTimeout limits an offer or a commit. It allows for several round trips of a node that is short of CPU.
	callTimeout = 3 * time.Second
	// replicationDelay is how long the nodes that place the clients may take to apply a committed assignment.
	replicationDelay = 500 * time.Millisecond
	// clientInterval paces the migrations. A join costs about 5 ms of CPU time, so they use a tenth of a core.
	clientInterval = 50 * time.Millisecond
	// resumeDelay is how long the last client may take to be placed. livekit-client waits for up to 500 ms.
	resumeDelay = time.Second
)

var (
	errNoQuorum = errors.New("the cluster has no quorum")
	errRefused  = errors.New("the nodes with spare capacity are unreachable or are receiving other meetings")
)

// relieve makes one move, or returns the reason why it cannot. It does nothing on a single server or during a drain.
func (s *Service) relieve() error {
	v := s.mesh.Placement().View()
	if s.mesh.Size() == 1 || !serving(v, v.Self) {
		return nil
	}
	if !s.mesh.Quorum() {
		return errNoQuorum
	}
	var meetings []policy.Meeting
	rooms := make(map[string]*room.Room)
	for _, r := range s.rooms() {
		m := r.Sessions.Mobility()
		meeting := policy.Meeting{Movable: len(m.Movable), Rejoining: m.Rejoining, Fixed: m.Fixed, Streams: m.Streams}
		if record := s.mesh.State().Room(r.Name()); record.GetEpoch() == r.Epoch() {
			meeting.Record = record
		}
		if m.Streams > 0 {
			meetings, rooms[r.Name()] = append(meetings, meeting), r
		}
	}
	if len(meetings) == 0 {
		return nil
	}
	moves, err := s.plan(v, meetings)
	if err != nil {
		return err
	}
	for _, m := range moves {
		if s.canSend(m.To.Name) && s.offer(m) {
			s.move(m, rooms)
			return nil
		}
	}
	return errRefused
}

func (s *Service) plan(v view.Snapshot, meetings []policy.Meeting) ([]policy.Move, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mover.Plan(time.Now(), v, meetings)
}

func serving(v view.Snapshot, node string) bool {
	n, ok := v.Node(node)
	return ok && n.State == view.Serving
}

// canSend reports whether a move to a node can start or continue. A meeting that is left halfway is relayed between both.
func (s *Service) canSend(to string) bool {
	v := s.mesh.Placement().View()
	n, _ := v.Node(to)
	return s.ctx.Err() == nil && serving(v, v.Self) && serving(v, to) && s.mesh.Cluster().Health(to).Linked() &&
		n.Load.Shedding == view.NoShortage && n.Load.Reach == view.Reachable
}

func (s *Service) offer(m policy.Move) (accepted bool) {
	ctx, cancel := context.WithTimeout(s.ctx, callTimeout)
	defer cancel()
	answer, err := offerMethod.Call(ctx, s.deps.Cluster, m.To.Name, cluster.Scope{}, m.Offer)
	return err == nil && answer.Accepted
}

// move executes an accepted offer.
func (s *Service) move(m policy.Move, rooms map[string]*room.Room) {
	var sent []*meshpb.OfferedRoom
	assigned := s.assign(m)
	s.sleep(replicationDelay)
	for _, offered := range assigned {
		if asked := s.migrate(rooms[offered.Name], m.To.Name); asked > 0 {
			sent = append(sent, offered)
			s.deps.Log.Info("moved a meeting off this overloaded node", "room", offered.Name, "to", m.To.Name, "participants", asked)
			s.locked(func() { s.moved, s.movedTo, s.movedAt = s.moved+1, m.To.Name, time.Now() })
		}
	}
	s.locked(func() { s.mover.Sent(time.Now(), sent) })
	s.sleep(resumeDelay)
	s.announce(sent, m.To.Name)
}

// announce reports a move to the rooms' other nodes. A node that misses it may move a client once more.
func (s *Service) announce(sent []*meshpb.OfferedRoom, to string) {
	byNode := make(map[string][]*meshpb.OfferedRoom)
	for _, r := range sent {
		for _, node := range state.ServingNodes(s.mesh.State().Room(r.Name)) {
			if c := s.mesh.Cluster(); node != to && node != c.Self() && c.Health(node).Linked() {
				byNode[node] = append(byNode[node], r)
			}
		}
	}
	for node, rooms := range byNode {
		ctx, cancel := context.WithTimeout(s.ctx, callTimeout)
		_, _ = movedMethod.Call(ctx, s.deps.Cluster, node, cluster.Scope{}, &meshpb.MoveOffer{Rooms: rooms})
		cancel()
	}
}

// assign adds the receiving node to the records of the offered rooms. It returns the rooms before the first failure.
func (s *Service) assign(m policy.Move) []*meshpb.OfferedRoom {
	for i, r := range m.Offer.Rooms {
		ctx, cancel := context.WithTimeout(s.ctx, callTimeout)
		_, err := s.mesh.Submit(ctx, &meshpb.Command{Body: &meshpb.Command_ServeRoom{ServeRoom: &meshpb.ServeRoom{
			Name: r.Name, Epoch: r.Epoch, Region: m.To.Region, Node: m.To.Name,
		}}})
		cancel()
		if err != nil {
			s.deps.Log.Info("failed to assign a meeting to another node", "room", r.Name, "to", m.To.Name, "err", err)
			return m.Offer.Rooms[:i]
		}
	}
	return m.Offer.Rooms
}

// migrate asks each movable client once, even if it returns to this node.
func (s *Service) migrate(r *room.Room, to string) (asked int) {
	for _, identity := range r.Sessions.Mobility().Movable {
		if s.canSend(to) && r.Sessions.MoveClient(identity) {
			asked++
			s.sleep(clientInterval)
		}
	}
	return asked
}

func (s *Service) sleep(d time.Duration) {
	select {
	case <-s.ctx.Done():
	case <-time.After(d):
	}
}
