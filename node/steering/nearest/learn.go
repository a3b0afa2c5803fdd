package nearest

import (
	"net/netip"
	"time"

	"maille/node/clientaddr"
	"maille/node/quality/connevent"
	"maille/node/rtc"
	"maille/node/steering/nearest/estimate"
	meshpb "maille/proto/mesh"
)

const (
	// queueSize covers a large meeting whose sessions are all sampled in one tick. Newer work is dropped.
	queueSize = 1024
	// rttLimit caps a sample. It exceeds the RTT of a satellite link.
	rttLimit = 2 * time.Second
)

// session is used only on the loop of its room.
type session struct {
	network   netip.Prefix
	sampled   bool
	nextCheck time.Time // for a move
}

// observe runs on a room's loop.
func (s *Service) observe(e connevent.Event) {
	if e.Kind == connevent.Joined {
		if network := s.networkOf(e.Join.RemoteAddr); network.IsValid() {
			s.sessions.Store(e.Join, &session{network: network})
		}
		return
	}
	value, ok := s.sessions.Load(e.Join)
	if !ok {
		return
	}
	if e.Kind == connevent.Ended {
		s.sessions.Delete(e.Join)
	}
	state := value.(*session)
	sample := s.sampleOf(e, state.network)
	if sample == nil {
		return
	}
	measured := sample.Kind == meshpb.RTTSample_MEASURED
	if !state.sampled {
		state.sampled = sample.Kind != meshpb.RTTSample_FAILED // a slow client may still connect
		s.enqueue(func() { s.record(state.network, e.Join.Identity, sample) })
	}
	if measured && s.mayMove(e) && !e.At.Before(state.nextCheck) {
		state.nextCheck = e.At.Add(min(e.At.Sub(e.Started)/4, moveCheckInterval))
		s.enqueue(func() { s.move(e.Join, state.network, e.Path.MinRTT) })
	}
}

// sampleOf returns what an event says about the network of the client's signalling address, or nil. A client can forge
// that address, so either its media or a trusted proxy must confirm it.
func (s *Service) sampleOf(e connevent.Event, network netip.Prefix) *meshpb.RTTSample {
	if e.Kind == connevent.Unreachable && !e.Connected && e.Join.AddrVerified {
		return &meshpb.RTTSample{Kind: meshpb.RTTSample_FAILED}
	}
	media := e.Path.Remote.Unmap()
	direct := (e.Path.Transport == rtc.UDP || e.Path.Transport == rtc.TCP) && !s.isInfrastructure(media)
	switch {
	case e.Kind != connevent.Sampled && e.Kind != connevent.Ended, e.Path.RTTSamples == 0, !direct:
		return nil
	case clientaddr.Network(media) == network:
	case !e.Join.AddrVerified:
		return nil
	case media.Is4() == network.Addr().Is4(), network.Addr().IsPrivate(): // otherwise, a dual-stack client
		return &meshpb.RTTSample{Kind: meshpb.RTTSample_INDIRECT}
	}
	return &meshpb.RTTSample{RttUs: uint32(min(e.Path.MinRTT, rttLimit).Microseconds())}
}

func (s *Service) record(network netip.Prefix, identity string, sample *meshpb.RTTSample) {
	if len(s.deps.Cluster.Members().Regions()) < 2 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	sample.Client, sample.AtMs = uint32(estimate.ClientOf(network, identity)), s.deps.Cluster.Now().UnixMilli()
	region := s.deps.Config.Region
	if next := s.evidence(network).Add(region, sample); next != nil && s.write(network, region, next) {
		s.metrics.count(sampled)
	}
}

func (s *Service) enqueue(f func()) {
	select {
	case s.work <- f:
	default:
		s.metrics.count(droppedQueue)
	}
}

func (s *Service) run() {
	for {
		select {
		case <-s.ctx.Done():
			return
		case f := <-s.work:
			f()
		}
	}
}
