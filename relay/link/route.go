package link

import (
	"math"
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
	// Probes are small, so the router also checks a route that loses over heavyLoss of the large datagrams, or
	// largeControlLoss bytes of the control connection in one probe interval.
	heavyLoss        = .18
	largeControlLoss = 500
	// reportTimeout, plus the response time, is when a datagram should have been reported despite reordering.
	reportTimeout = int64(250 * time.Millisecond)
	// A route is congested when the demand has exceeded its rate limit for congestionTime. A burst ends sooner.
	congestionTime = int64(3 * time.Second)
	// After flushTime without a loss of such size, QUIC has nothing old left to retransmit.
	flushTime = int64(10 * time.Second)
)

// routing connects a session to its endpoint's detour.Router.
type routing struct {
	detoured atomic.Bool // the route is not direct
	changed  atomic.Bool // the route has changed since the last call of tuneRoute
	// probes and echoes count those since the loss was last evaluated.
	probes, echoes atomic.Int32
	// directFor is for how many nanoseconds both directions have been direct.
	directFor atomic.Int64

	// The fields below are accessed only by the maintain goroutine.
	controlLost              int64 // bytes
	flushedFor, congestedFor int64
	via                      string // the transit node, if any
}

// Describe gives the region and the load of a peer or of this node, for Admit and the choice of transit nodes.
func (e *Endpoint) Describe(name string, node detour.Node) { e.router.Describe(name, node) }

// Admit reports whether data that must stay within the given regions may be sent to a peer. If so, the session passes
// through no node in another region, until it has delivered what was sent in the next 30 seconds or has ended. An empty
// list allows all regions.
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

// useRoute discards what was known about the previous route.
func (s *Session) useRoute(to detour.Route) {
	_, queue, _ := s.sent.State()
	// A long queue delays probes like a fault, but another port usually leads into the same queue. A new estimate would
	// take its delay for distance, and keep it full.
	sameQueue := to.Via == s.routing.via && int64(queue) > lateEcho
	s.routing.via = to.Via
	s.routing.detoured.Store(!to.Direct())
	if sameQueue {
		return
	}
	s.trial = path.LossTrial{}
	s.sent.NewPath()
	s.shedding.shedder, s.routing.congestedFor = path.Shedder{}, 0
}

// tuneRoute tells the router how the current route performs. It is called only by the maintain goroutine.
func (s *Session) tuneRoute(now int64, probing bool) {
	router := s.endpoint.router
	if s.routing.changed.Swap(false) {
		s.useRoute(router.State(s.peer).Route)
	}
	probedAt := s.liveness.early.probedAt.Load()
	silent := probedAt != 0 && now-probedAt > s.liveness.smoothedResponse.Load()+lateEcho
	// If only the direction to the peer has failed, its own probes still arrive.
	unheard := now-max(s.lanes.control.echoedAt.Load(), s.idling.excusedUntil.Load()) > int64(probeInterval)+lateEcho
	switch {
	case silent || unheard:
		router.Suspect(s.peer)
	case probing:
		peerDetours := router.Linked(s.peer, addrPort(s.conn.RemoteAddr()), s.RTT())
		detoured := !router.State(s.peer).Direct()
		s.routing.detoured.Store(detoured)
		s.routing.directFor.Store(lasted(s.routing.directFor.Load(), !detoured && !peerDetours))
	}
	if probing {
		s.reportTraffic(now)
	}
	if probes := s.routing.probes.Load(); probes >= lossSamples {
		s.routing.probes.Store(0)
		echoes := s.routing.echoes.Swap(0)
		if probes-echoes >= lostProbes {
			router.Lossy(s.peer)
		}
	}
}

// reportTraffic tells the router what the route does to media and messages. It runs once per probe interval.
func (s *Session) reportTraffic(now int64) {
	r, controlLost := &s.routing, int64(s.conn.ConnectionStats().BytesLost)
	losesMessages := controlLost-r.controlLost >= largeControlLoss
	r.controlLost, r.flushedFor = controlLost, lasted(r.flushedFor, !losesMessages)
	if r.flushedFor >= flushTime && s.channels.empty() {
		s.endpoint.router.Flushed(s.peer)
	}
	mediaLoss := s.sent.LargeLoss(now - s.liveness.slowestResponse.Load() - reportTimeout)
	traffic := detour.Traffic{
		Demand:     math.Float64frombits(s.counters.demand.Load()),
		LosesLarge: losesMessages || mediaLoss > heavyLoss, LargeLoss: mediaLoss,
	}
	// While layers are shed, the limit grows beyond what the route carries, so that does not end the congestion.
	switch limit := s.sent.RateCap(); {
	case limit > 0 && traffic.Demand > limit:
		r.congestedFor += int64(probeInterval)
	case !s.shedding.active && limit == 0:
		r.congestedFor = 0
	case !s.shedding.active: // on a route that is slightly too narrow, the limit exceeds the demand every few seconds
		r.congestedFor = max(min(r.congestedFor, congestionTime)-int64(probeInterval)/2, 0)
	case limit > 0: // this counts for less, because shedding also outlasts a congestion that has ended
		r.congestedFor += int64(probeInterval) / 4
	}
	if r.congestedFor >= congestionTime {
		traffic.Limit = s.sent.Delivered()
	}
	s.endpoint.router.Observe(s.peer, traffic)
}

// lasted returns for how long a condition has held that is checked once per probe interval.
func lasted(before int64, holds bool) int64 {
	if !holds {
		return 0
	}
	return before + int64(probeInterval)
}

// addrPort returns an address in the form in which package udp reports it.
func addrPort(addr net.Addr) netip.AddrPort {
	a, _ := addr.(*net.UDPAddr)
	return netip.AddrPortFrom(a.AddrPort().Addr().Unmap(), a.AddrPort().Port())
}
