package placement

import (
	"context"
	"slices"
	"time"

	"maille/mesh/view"
)

const (
	// resignTimeout limits how long a shutdown waits for the handover. It allows for an election and several membership
	// changes, and is a third of the time that the service units grant after a drain.
	resignTimeout = 10 * time.Second
	// resignInterval is how often a stopping node checks the progress of the handover.
	resignInterval = 200 * time.Millisecond
)

// Resign hands this node's leadership and vote to nodes that keep running. Call it during a shutdown, while Raft and
// gossip still work. Voters that stop together keep voting until they have been replaced, so the quorum survives even if
// they are a majority. If no node can take the vote, this node keeps it, as it would after a crash.
//
// advertise must set view.Node.Voter in gossip. Resign only clears it during a handover, because a leader of an older
// release would demote the node even if that cost the quorum.
func (s *Service) Resign(ctx context.Context, advertise func(voter bool)) {
	s.stopping.Store(true)
	ctx, cancel := context.WithTimeout(ctx, resignTimeout)
	defer cancel()
	advertised := false
	defer func() {
		if advertised {
			advertise(true)
		}
	}()
	for s.log.Leaderless() < s.log.Timings().ElectionBudget() {
		// A follower computes the leader's next step, to find out whether there is one to wait for.
		m := membership{
			self: s.log.Leader(), applied: s.log.Applied(), servers: s.log.Servers(), view: s.cfg.View(),
			observed: s.observations.snapshot(s.now()), recorded: s.log.State(),
		}.withStopping(s.cfg.Self)
		if !m.votes(s.cfg.Self) {
			return
		}
		m = s.probe(ctx, m)
		step, ok := m.nextVoter()
		if !ok {
			return
		}
		if !advertised && step.action != "transfer" {
			advertised = true
			advertise(false)
		}
		if m.self == s.cfg.Self { // Run has usually returned by now
			_ = s.change(ctx, step) // logged, and retried in the next round
		}
		select {
		case <-time.After(resignInterval):
		case <-ctx.Done():
			s.logger.Warn("stopping before this node's raft vote was handed over")
			return
		}
	}
}

// withStopping returns a copy of m in which a node is stopping, which gossip may not show yet.
func (m membership) withStopping(name string) membership {
	m.view.Nodes = slices.Clone(m.view.Nodes)
	if i := slices.IndexFunc(m.view.Nodes, func(n view.Node) bool { return n.Name == name }); i >= 0 {
		m.view.Nodes[i].Voter = false
	}
	return m
}
