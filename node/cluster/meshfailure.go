package cluster

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	"maille/relay/fault"
	"maille/relay/link"
)

const (
	// A node whose link is silent must answer a probe within probeTimeout plus probeRoundTrips round trips: one each for
	// TCP, TLS, HTTP/2 and the call.
	probeTimeout    = 100 * time.Millisecond
	probeRoundTrips = 4
	// redialInterval is the time between attempts to connect to a peer's cluster port.
	redialInterval = time.Second
)

// stalledPeers tracks unresponsive nodes: their connections are open, but no data arrives.
type stalledPeers struct {
	mu    sync.Mutex // guards nodes
	nodes map[string]responsive
}

// responsive holds a context that is canceled when its node becomes unresponsive.
type responsive struct {
	context.Context
	cancel context.CancelFunc
}

func (s *stalledPeers) watch(node string) responsive {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.nodes == nil {
		s.nodes = make(map[string]responsive)
	}
	r, ok := s.nodes[node]
	if !ok {
		r.Context, r.cancel = context.WithCancel(context.Background())
		s.nodes[node] = r
	}
	return r
}

// clear records that a node is responding again.
func (s *stalledPeers) clear(node string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r, ok := s.nodes[node]; ok && r.Err() != nil {
		delete(s.nodes, node)
	}
}

// WhileResponsive returns a context that is canceled as soon as a node hangs or its host disappears. Proxied signalling
// connections are closed on cancellation, because the client's own pings would take 4 s to detect the failure.
func (m *Mesh) WhileResponsive(node string) context.Context { return m.stalled.watch(node).Context }

// ProbeQuiet probes each of the given nodes whose link is silent but not yet down. Call it when something else also
// suggests a failure, such as a client that has lost its connection.
func (m *Mesh) ProbeQuiet(nodes []string) {
	for _, node := range nodes {
		if s := m.Session(node); s != nil && s.Quiet() {
			m.probe(s)
		}
	}
}

// probe calls the peer of a silent link over TCP, because the fault may affect only the link's network path. If the
// peer does not respond, probe closes the link and marks the peer as stalled.
func (m *Mesh) probe(s *link.Session) {
	peer := s.Peer()
	r := m.stalled.watch(peer)
	if r.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(m.ctx, probeTimeout+probeRoundTrips*s.RTT())
	defer cancel()
	_, err := m.placementStatus(ctx, peer)
	// If the process has exited, the connection is refused, which produces a different error code.
	if status.Code(err) != codes.DeadlineExceeded || m.Hears(peer) || r.Err() != nil {
		return
	}
	m.log.Warn("node is unresponsive; its clients will resume on other nodes", "peer", peer)
	r.cancel()
	s.GiveUp()
	if current := m.Session(peer); current != nil && current != s { // the peer has reconnected in the meantime
		m.stalled.clear(peer)
	}
}

// watchProcess keeps a TCP connection to a peer's cluster port open until the link session ends. If the peer's process
// dies, its kernel resets the connection immediately, long before the link would time out.
func (m *Mesh) watchProcess(s *link.Session) {
	ctx, cancel := context.WithCancel(m.ctx)
	defer cancel()
	fault.Critical(&m.wg, func() {
		select {
		case <-s.Done():
			cancel()
		case <-ctx.Done():
		}
	})
	for ctx.Err() == nil {
		m.watchConnection(ctx, s)
		select {
		case <-time.After(redialInterval):
		case <-ctx.Done():
		}
	}
}

// watchConnection returns when the connection cannot be opened, when it was shut down because the peer's address
// changed, or when ctx ends.
func (m *Mesh) watchConnection(ctx context.Context, s *link.Session) {
	conn, err := m.Conn(s.Peer())
	if err != nil {
		return
	}
	for before := connectivity.Idle; ; {
		now := conn.GetState()
		if before == connectivity.Ready && now != connectivity.Ready {
			s.Suspect()
		}
		if now == connectivity.Shutdown {
			return
		}
		conn.Connect()
		before = now
		if !conn.WaitForStateChange(ctx, now) {
			return
		}
	}
}
