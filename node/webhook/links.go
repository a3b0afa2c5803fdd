package webhook

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/mesh/view"
	meshpb "maille/proto/mesh"
)

// alone reports whether this node is the only one in the cluster, as far as it knows.
func (s *Service) alone() bool {
	for n := range s.raft.State().Nodes() {
		if n.Name != s.cluster.Self() {
			return false
		}
	}
	return len(s.cluster.Nodes()) == 1
}

// joined reports whether this node has found the cluster and has links to all running nodes.
func (s *Service) joined() bool {
	unlinked := func(n view.Node) bool { return n.State != view.Left && !s.cluster.Health(n.Name).Linked() }
	return len(s.cluster.Peers()) > 0 && !slices.ContainsFunc(s.cluster.Members().Nodes, unlinked)
}

func (s *Service) linkUp(peer string) {
	s.update(func(now time.Time) {
		if s.state == running {
			s.outbox.linkUp(peer, now)
		}
	})
}

func (s *Service) nodeChanged(node string) {
	s.update(func(now time.Time) {
		if !s.cluster.Health(node).Linked() {
			s.outbox.linkDown(node, now)
		}
	})
}

func (s *Service) encode(peer, key string) []byte {
	var item *meshpb.OutboxItem
	var clock int64
	s.locked(func() {
		item, clock = s.outbox.encode(peer, key, s.cluster.Now()), s.outbox.clock.read(s.cluster.Now())
	})
	if item == nil {
		return nil
	}
	return marshal(&meshpb.OutboxMessage{Items: []*meshpb.OutboxItem{item}, Clock: clock})
}

func (s *Service) receive(peer string, msg []byte) {
	m := new(meshpb.OutboxMessage)
	if err := proto.Unmarshal(msg, m); err != nil {
		s.log.Warn("cannot decode webhook outbox message", "peer", peer, "err", err)
		return
	}
	s.update(func(now time.Time) {
		if s.state == created {
			return // Start will request a new hello from the peer
		}
		s.outbox.clock.follow(m.Clock, now)
		for _, item := range m.Items {
			s.outbox.receive(peer, item, now)
		}
	})
}
