package node

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
)

// A node whose link is silent has answerWithin for a question that costs it nothing, and answerTrips round trips for TCP,
// TLS, HTTP/2 and the question.
const (
	answerWithin = 100 * time.Millisecond
	answerTrips  = 4
)

// silence knows the media nodes that stand still, or have vanished: their connections are open, and nothing comes.
// Signalling to them ends at once, because the pings of clients would need 4 s to find out.
type silence struct {
	mu    sync.Mutex // guards nodes
	nodes map[string]answering
}

// answering is cancelled when a node falls silent.
type answering struct {
	context.Context
	cancel context.CancelFunc
}

func (s *silence) watch(node string) answering {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.nodes == nil {
		s.nodes = make(map[string]answering)
	}
	a, ok := s.nodes[node]
	if !ok {
		a.Context, a.cancel = context.WithCancel(context.Background())
		s.nodes[node] = a
	}
	return a
}

// end notes that a node answers again.
func (s *silence) end(node string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a, ok := s.nodes[node]; ok && a.Err() != nil {
		delete(s.nodes, node)
	}
}

// suspect asks a node, whose link is silent, whether it is there: the path of the links alone may be cut.
func (n *Node) suspect(peer string, rtt time.Duration) {
	ctx, cancel := context.WithTimeout(n.life, answerWithin+answerTrips*rtt)
	defer cancel()
	cc, err := n.conn(peer)
	if err == nil {
		_, err = meshrpc.NewPlacementClient(cc).Status(ctx, new(meshpb.StatusRequest))
	}
	if status.Code(err) != codes.DeadlineExceeded { // a process that has ended has no connection
		return
	}
	n.log.Warn("node is silent: its clients continue elsewhere", "peer", peer)
	n.silence.watch(peer).cancel()
	if n.links.Session(peer) != nil { // it came back meanwhile
		n.silence.end(peer)
	}
}
