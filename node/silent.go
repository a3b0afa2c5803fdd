package node

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
	"maille/relay/link"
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

// suspect asks the peer of a silent link whether it is there: the path of the links alone may be cut. If it is not, the
// link and the signalling to it end.
func (n *Node) suspect(s *link.Session) {
	peer := s.Peer()
	answers := n.silence.watch(peer)
	if answers.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(n.life, answerWithin+answerTrips*s.RTT())
	defer cancel()
	cc, err := n.conn(peer)
	if err == nil {
		_, err = meshrpc.NewPlacementClient(cc).Status(ctx, new(meshpb.StatusRequest))
	}
	// A process that has ended has no connection, and so another error.
	if status.Code(err) != codes.DeadlineExceeded || n.hears(peer) || answers.Err() != nil {
		return
	}
	n.log.Warn("node is silent: its clients continue elsewhere", "peer", peer)
	answers.cancel()
	s.GiveUp()
	if now := n.links.Session(peer); now != nil && now != s { // it came back meanwhile
		n.silence.end(peer)
	}
}

// suspectQuiet suspects the nodes of a room whose links are quiet and not yet down. It is for a client that resumes:
// its lost socket is a second sign of a failure.
func (n *Node) suspectQuiet(room *meshpb.Room) {
	for _, peer := range state.ServingNodes(room) {
		if s := n.links.Session(peer); s != nil && s.Quiet() {
			n.suspect(s)
		}
	}
}

// hears reports whether a node is this one, or has a link that is not quiet.
func (n *Node) hears(node string) bool {
	s := n.links.Session(node)
	return node == n.self.Name || s != nil && !s.Quiet()
}
