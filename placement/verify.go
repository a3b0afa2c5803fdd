package placement

import (
	"context"
	"errors"
	"slices"
	"time"

	"maille/mesh/view"
	"maille/placement/consensus"
	"maille/relay/backoff"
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
	asked := false
	for {
		next, ok := m.next()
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
	if err == nil {
		err = checkFormat(s.log.State(), res.GetFormat())
	}
	if err != nil {
		s.logger.Warn("not adding a node known from gossip: it could not be verified", "peer", c.Name, "err", err)
	}
	return err == nil
}
