package cluster

import (
	"context"
	"slices"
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

func (s *stalledPeers) has(node string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ok := s.nodes[node]
	return ok && r.Err() != nil
}

// clear records that a node is responding again.
func (s *stalledPeers) clear(node string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r, ok := s.nodes[node]; ok && r.Err() != nil {
		delete(s.nodes, node)
	}
}

// UntilHung returns a context that is canceled as soon as a node hangs or its host disappears. Proxied signalling
// connections are closed on cancellation, because the client's own pings would take 4 s to detect the failure.
func (m *Mesh) UntilHung(node string) context.Context { return m.stalled.watch(node).Context }

// HungNodes returns the nodes with Evidence.Hung, in order.
func (m *Mesh) HungNodes() (nodes []string) {
	m.stalled.mu.Lock()
	defer m.stalled.mu.Unlock()
	for node, r := range m.stalled.nodes {
		if r.Err() != nil {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// ProbeQuiet closes the link to each of the given nodes that is silent and does not answer a probe. Call it when
// something else also suggests a failure, such as a client that has lost its connection.
func (m *Mesh) ProbeQuiet(nodes []string) {
	for _, node := range nodes {
		if s := m.Session(node); s != nil && silent(s) && m.probe(s) {
			s.GiveUp()
		}
	}
}

func silent(s *link.Session) bool { return s.Quiet() || s.Overdue() }

// probe calls the peer of a silent link over TCP, because the fault may affect only the link's network path. If the
// peer does not respond, probe marks it as stalled and returns true.
func (m *Mesh) probe(s *link.Session) bool {
	peer := s.Peer()
	r := m.stalled.watch(peer)
	ctx, cancel := context.WithTimeout(r, probeTimeout+probeRoundTrips*s.RTT())
	defer cancel()
	defer context.AfterFunc(m.ctx, cancel)()
	_, err := m.placementStatus(ctx, peer)
	if r.Err() != nil {
		return true // another probe has finished first
	}
	// If the process has exited, the connection is refused, which produces a different error code.
	if status.Code(err) != codes.DeadlineExceeded || m.responds(peer) {
		return false
	}
	m.log.Warn("node is unresponsive; its clients will resume on other nodes", "peer", peer)
	r.cancel()
	if m.responds(peer) { // it has recovered or reconnected in the meantime
		m.stalled.clear(peer)
		return false
	}
	return true
}

func (m *Mesh) responds(peer string) bool {
	s := m.Session(peer)
	return s != nil && !silent(s) || m.links.Answered(peer, answerValidity) // the latter: it is about to take a detour
}

// watchOverdue probes a peer whenever its link warns of a failure, until the link session ends. It leaves the link up,
// so if the peer was only paused, its clients resume on it and their media is not interrupted again.
func (m *Mesh) watchOverdue(s *link.Session) {
	for {
		select {
		case <-s.Done():
			return
		case <-m.ctx.Done():
			return
		case <-s.OverdueChanged():
		}
		if s.Overdue() {
			m.probe(s)
		} else {
			m.stalled.clear(s.Peer())
		}
	}
}

// watchProcess keeps a TCP connection to a peer's cluster port open until the link session ends. If the peer's process
// dies, its kernel resets the connection immediately, long before the link would time out.
func (m *Mesh) watchProcess(s *link.Session) {
	ctx, cancel := context.WithCancel(m.ctx)
	defer cancel()
	fault.Critical(&m.wg, func() {
		defer cancel()
		m.watchOverdue(s)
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
// changed, when calls have left it for TCP, or when ctx ends.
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
		wait, cancel := context.WithTimeout(ctx, tunnelCheckInterval)
		conn.WaitForStateChange(wait, now)
		cancel()
		if ctx.Err() != nil || m.pool.Retired(conn) {
			return
		}
	}
}
