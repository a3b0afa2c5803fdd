package cluster

import (
	"context"
	"net"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/mesh/view"
	"maille/relay/fault"
	"maille/relay/link"
	"maille/relay/link/detour"
)

// answerValidity is how long a peer counts as running after it has answered a ping on some route.
const answerValidity = 500 * time.Millisecond

// Admit implements Transport.
func (m *Mesh) Admit(peer string, regions []string) bool {
	return !m.isStarted() || m.links.Admit(peer, regions)
}

// Forwarded returns the bytes that this node has carried between other nodes.
func (m *Mesh) Forwarded() uint64 {
	if !m.isStarted() {
		return 0
	}
	return m.links.Forwarded()
}

const (
	// A node forwards for others until transitCeiling of its bandwidth is in use. It always spares minTransitShare,
	// for handshakes and the messages of rooms.
	transitCeiling, minTransitShare = .8, .02
	// tunnelCheckInterval is how often TCP is tried again while calls pass through a link that is direct.
	tunnelCheckInterval = 5 * time.Second
)

// asTransit describes a node to the links. Its advertised bit rates exclude what it forwards.
func asTransit(n view.Node) detour.Node {
	l := n.Load
	spareBits := max(transitCeiling*l.Bandwidth-max(l.BitsIn, l.BitsOut), minTransitShare*l.Bandwidth)
	busy := l.Busy || l.Overload != view.AcceptsAll || l.Shedding != view.NoShortage || n.State == view.Draining
	return detour.Node{Region: n.Region, Busy: busy, Spare: spareBits / 8}
}

// leaveTunnels returns the calls to a peer to TCP once the link is direct and TCP works. It runs until the session,
// and with it every tunnel, has ended.
func (m *Mesh) leaveTunnels(s *link.Session) {
	tick := time.NewTicker(tunnelCheckInterval)
	defer tick.Stop()
	for peer := s.Peer(); ; {
		select {
		case <-s.Done():
			return
		case <-tick.C:
		}
		if !m.pool.Tunnelled(peer) || !m.links.Route(peer).Direct() {
			continue
		}
		node, _ := m.Members().Node(peer)
		if err := m.pool.Verify(m.ctx, peer, node.Cluster); err == nil {
			m.log.Info("the cluster port is reachable again; calls leave the link", "peer", peer)
			m.pool.LeaveTunnels(peer)
		}
	}
}

// dialTunnel returns a connection to a peer's cluster port through the link, if the link takes a detour. Otherwise it
// returns nil, and TCP is used.
func (m *Mesh) dialTunnel(ctx context.Context, peer string) net.Conn {
	s := m.Session(peer)
	if s == nil || m.links.Route(peer).Direct() {
		return nil
	}
	conn, _ := s.Tunnel(ctx)
	return conn
}

// rerouted is called when a link has changed its route.
func (m *Mesh) rerouted(s *link.Session) {
	if m.awaitStart() && !m.links.Route(s.Peer()).Direct() {
		m.interruptedAt.Store(s.Peer(), time.Now())
		m.followDetour(s)
	}
}

// followDetour closes the TCP connections to a peer if they have failed together with the link's direct path. They are
// then dialed again through the link, long before their own timeouts.
func (m *Mesh) followDetour(s *link.Session) {
	fault.Critical(&m.wg, func() {
		peer := s.Peer()
		ctx, cancel := context.WithTimeout(m.ctx, probeTimeout+probeRoundTrips*s.RTT())
		defer cancel()
		_, err := m.placementStatus(ctx, peer)
		if code := status.Code(err); code != codes.DeadlineExceeded && code != codes.Unavailable {
			return
		}
		m.log.Info("the cluster port is unreachable; connecting through the link", "peer", peer)
		m.pool.Disconnect(peer)
		if cc, err := m.Conn(peer); err == nil {
			cc.ResetConnectBackoff()
		}
	})
}
