package fallback

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"maille/mesh/view"
	"maille/node/admin/summary"
	"maille/node/clientaddr"
	"maille/node/cluster"
	"maille/node/signal"
	"maille/placement/policy"
	adminpb "maille/proto/admin"
	meshpb "maille/proto/mesh"
)

const reportMethod cluster.Method[*meshpb.FallbackReport, *meshpb.FallbackAnswer] = "ReportFallback"

// Reach returns the value to advertise as view.Load.Reach.
func (s *Service) Reach() view.Reach {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reach.State(s.deps.Cluster.Now())
}

// update changes the reachability, and logs a new state.
func (s *Service) update(change func(now time.Time)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.deps.Cluster.Now()
	before := s.reach.State(now)
	change(now)
	switch s.reach.State(now) {
	case before:
	case view.Reachable:
		s.deps.Log.Info("clients can reach this node's media ports again")
	default:
		s.deps.Log.Warn("clients cannot reach this node's media ports; sending participants to other nodes", "next", s.advice())
	}
}

func (s *Service) reached() { s.update(s.reach.Connected) }

func (s *Service) suspect(j *signal.Join) {
	if addr, err := netip.ParseAddr(j.RemoteAddr); err == nil && j.AddrVerified {
		s.update(func(now time.Time) {
			s.reach.Suspect(policy.Failure{Client: clientOf(j), Network: clientaddr.Network(addr), At: now})
		})
	}
}

// confirm counts a report only if this node has seen the client fail.
func (s *Service) confirm(_ context.Context, _ cluster.Scope, report *meshpb.FallbackReport) (*meshpb.FallbackAnswer, error) {
	failure, _ := s.failures.Get(report.Client + "/" + s.self)
	if network, err := netip.ParsePrefix(report.Network); err == nil && failure.GetAtMs() != 0 {
		s.update(func(now time.Time) {
			s.reach.Confirm(now, policy.Failure{Client: report.Client, Network: network, At: time.UnixMilli(failure.AtMs)})
		})
	}
	return new(meshpb.FallbackAnswer), nil
}

func (s *Service) advice() string {
	ports := fmt.Sprintf("UDP port %d", s.deps.Config.Ports.MediaUDP)
	if tcp := s.deps.Config.Ports.MediaTCP; tcp != 0 {
		ports += fmt.Sprintf(" and TCP port %d", tcp)
	}
	return fmt.Sprintf("check its advertised address, and that firewalls and NAT let clients reach %s", ports)
}

func (s *Service) problems() []*adminpb.Problem {
	s.mu.Lock()
	defer s.mu.Unlock()
	var text string
	now := s.deps.Cluster.Now()
	switch state := s.reach.State(now); {
	case state == view.Unreachable:
		text = "is unreachable for clients' media, so participants go to other nodes"
	case state == view.OnTrial:
		text = "was unreachable for clients' media, and is on trial until a new participant connects"
	case s.reach.Suspected(now):
		text = "received no media from its last clients, although they are in several networks"
	default:
		return nil
	}
	return []*adminpb.Problem{{Node: s.self, Kind: summary.MediaUnreachable, Text: text, Next: s.advice()}}
}
