package placement

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"maille/mesh/view"
	"maille/placement/consensus"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
	"maille/relay/backoff"
	"maille/relay/fault"
)

// verifyBackoff spaces the attempts to verify a node, which may have just started and not respond yet. Each attempt can
// block the leader for statusTimeout.
var verifyBackoff = backoff.Exponential{Initial: time.Second, Max: 16 * time.Second}

// failedAttempt records a failed attempt to verify a node.
type failedAttempt struct {
	retryAt  time.Time
	failures int
}

// nextChange returns the most urgent Raft membership change, if any. Anyone with the gossip key can announce nodes, so
// before adding a node the leader calls it over a connection that verifies its certificate. Each call to nextChange
// verifies at most one new node.
func (s *Service) nextChange(ctx context.Context, m membership) (membershipChange, bool) {
	asked, probed := false, false
	for {
		next, ok := m.next()
		if ok && !probed && (next.server.Voter || next.action == "promote") {
			m, probed = s.probe(ctx, m), true
			continue
		}
		if !ok || next.action != "add" {
			return next, ok
		}
		last := s.unverified[next.server.Name]
		if !asked && !m.observed.now.Before(last.retryAt) {
			asked = true
			if s.verify(ctx, next.server) {
				delete(s.unverified, next.server.Name)
				return next, true
			}
			s.unverified[next.server.Name] = failedAttempt{m.observed.now.Add(verifyBackoff.Delay(last.failures)), last.failures + 1}
		}
		m.view.Nodes = slices.DeleteFunc(slices.Clone(m.view.Nodes), func(n view.Node) bool { return n.Name == next.server.Name })
	}
}

func (s *Service) verify(ctx context.Context, c consensus.Server) bool {
	res, err := s.status(ctx, c.Name, "")
	if err == nil && res.GetIncarnation() != c.Incarnation {
		err = errors.New("its incarnation differs from the one in gossip")
	}
	if err == nil && res.GetFormat() < state.Format {
		err = errors.New("its release is too old for the cluster's store format; upgrade it")
	}
	if err != nil {
		s.logger.Warn("not adding a node known from gossip: it could not be verified", "peer", c.Name, "err", err)
	}
	return err == nil
}

// probeTimeout is how long a server may take to answer before a change of the voters. It exceeds maxRTT.
const probeTimeout = time.Second

// probe returns a copy of m that reflects the servers' own answers. Gossip needs seconds to detect a failure, and counting
// on the vote of a failed or stopping server could cost the quorum.
func (s *Service) probe(ctx context.Context, m membership) membership {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	others := slices.DeleteFunc(slices.Clone(m.servers), func(c consensus.Server) bool { return c.Name == s.cfg.Self || !m.running(c.Name) })
	answers := make([]*meshpb.StatusResponse, len(others))
	var calls sync.WaitGroup
	for i, c := range others {
		fault.Critical(&calls, func() { answers[i], _ = s.status(ctx, c.Name, "") })
	}
	calls.Wait()
	m.view.Nodes, m.observed.nodeReports = slices.Clone(m.view.Nodes), maps.Clone(m.observed.nodeReports)
	for i, c := range others {
		switch a := answers[i]; {
		case a == nil:
			m.view.Nodes = slices.DeleteFunc(m.view.Nodes, func(n view.Node) bool { return n.Name == c.Name })
		case a.Stopping:
			m = m.withStopping(c.Name)
		case a.Initialised:
			m.observed.nodeReports[c.Name] = nodeReport{at: m.observed.now, incarnation: a.Incarnation, applied: a.Applied}
		}
	}
	return m
}
