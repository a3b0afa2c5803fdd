package link

import (
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"maille/relay"
	"maille/relay/link/detour"
	"maille/relay/link/path"
)

const (
	// The router is asked for a better route when a probe's reply is lateEcho late, or when lostProbes of lossSamples
	// probes get no reply. It makes its own measurements, so a false alarm only costs a few pings. With a limit of
	// three, one sample in seven would overlook 20% loss in each direction.
	lateEcho                = int64(100 * time.Millisecond)
	lostProbes, lossSamples = 2, 12
)

// routing connects a session to its endpoint's detour.Router.
type routing struct {
	detoured atomic.Bool // the route is not direct
	changed  atomic.Bool // the route has changed since the last call of tuneRoute
	// probes and echoes count those since the loss was last evaluated.
	probes, echoes atomic.Int32
}

// SetRegion tells the endpoint where a peer is, for Admit.
func (e *Endpoint) SetRegion(peer, region string) { e.router.SetRegion(peer, region) }

// Admit reports whether data that must stay within the given regions may be sent to a peer. Once it has returned true,
// the current session never passes through a node in another region. An empty list allows all regions.
func (e *Endpoint) Admit(peer string, regions []string) bool { return e.router.Admit(peer, regions) }

// Route returns the route on which this node sends to a peer.
func (e *Endpoint) Route(peer string) detour.State { return e.router.State(peer) }

// Answered reports whether a peer whose link is in trouble has recently answered a ping on some route.
func (e *Endpoint) Answered(peer string, within time.Duration) bool {
	return e.router.Answered(peer, relay.Now()-int64(within))
}

// Forwarded returns the bytes that this node has carried for the links between other nodes.
func (e *Endpoint) Forwarded() uint64 { return e.router.Forwarded() }

func (e *Endpoint) routeChanged(peer string, to detour.State, restart bool) {
	if to.Direct() {
		e.log.Info("link is direct again", "peer", peer)
	} else {
		e.log.Warn("link takes a detour", "peer", peer, "via", to.Via, "other_port", to.OtherPort, "cause", to.Cause)
	}
	s := e.Session(peer)
	if s == nil {
		return
	}
	s.routing.changed.Store(true)
	s.wake()
	if restart {
		s.end(ErrRegions)
	}
	if e.cfg.Rerouted != nil {
		e.cfg.Rerouted(s)
	}
}

// tuneRoute tells the router how the current route performs. It is called only by the maintain goroutine.
func (s *Session) tuneRoute(now int64, probing bool) {
	router := s.endpoint.router
	if s.routing.changed.Swap(false) {
		s.trial = path.LossTrial{}
		s.sent.NewPath()
	}
	probedAt := s.liveness.early.probedAt.Load()
	silent := probedAt != 0 && now-probedAt > s.liveness.smoothedResponse.Load()+lateEcho
	// If only the direction to the peer has failed, its own probes still arrive.
	unheard := now-s.lanes.control.echoedAt.Load() > int64(probeInterval)+lateEcho
	switch {
	case (silent || unheard) && !s.legacy:
		router.Suspect(s.peer)
	case probing:
		router.Linked(s.peer, addrPort(s.conn.RemoteAddr()), s.RTT())
		s.routing.detoured.Store(!router.State(s.peer).Direct())
	}
	if probes := s.routing.probes.Load(); probes >= lossSamples {
		s.routing.probes.Store(0)
		echoes := s.routing.echoes.Swap(0)
		if probes-echoes >= lostProbes && !s.legacy {
			router.Lossy(s.peer)
		}
	}
}

// addrPort returns an address in the form in which package udp reports it.
func addrPort(addr net.Addr) netip.AddrPort {
	a, _ := addr.(*net.UDPAddr)
	return netip.AddrPortFrom(a.AddrPort().Addr().Unmap(), a.AddrPort().Port())
}
