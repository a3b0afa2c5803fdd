package placement

import (
	"context"
	"slices"
	"sync"
	"time"

	"maille/mesh/view"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

const (
	// maintenanceInterval is how often the leader checks nodes and rooms.
	maintenanceInterval = time.Second
	// commitTimeout is the timeout for a single commit or RPC during maintenance.
	commitTimeout = 2 * time.Second
	// transferAfter is how long another voter must be a better candidate before leadership is transferred to it. A new
	// leader does not transfer leadership for at least this long.
	transferAfter = 5 * time.Minute
)

// Run bootstraps or joins a cluster, reports to the leader, and maintains the cluster while this node is the leader. It
// returns after ctx is done and all its goroutines have exited.
func (s *Service) Run(ctx context.Context) error {
	var tasks sync.WaitGroup
	fault.Critical(&tasks, func() { s.bootstrap(ctx) })
	fault.Critical(&tasks, func() { s.reportLoop(ctx) })
	fault.Critical(&tasks, func() { s.leadLoop(ctx) })
	tasks.Wait()
	return ctx.Err()
}

// leadLoop runs maintain every second while this node is the leader.
func (s *Service) leadLoop(ctx context.Context) {
	tick := time.NewTicker(maintenanceInterval)
	defer tick.Stop()
	wasLeader := false
	var since time.Time // when a better leader candidate appeared, or when this node became leader
	for {
		isLeader, changed := s.log.IsLeader(), false
		if isLeader {
			if !wasLeader {
				s.observations.reset()
				clear(s.unverified)
				since = s.now()
				_ = s.withCommitTimeout(ctx, s.log.Settle) // otherwise the first join does it
			}
			_ = s.withCommitTimeout(ctx, s.setFormat) // otherwise the next command does it
			since, changed = s.maintain(ctx, since)
		}
		wasLeader = isLeader
		if changed { // at one server per interval, the last node of a large cluster would wait minutes for the log
			continue
		}
		changes := s.log.Changes()
		select {
		case <-tick.C:
		case <-changes:
		case <-ctx.Done():
			return
		}
	}
}

// maintain runs one maintenance round. It makes at most one Raft membership change, and any node and room changes that
// are due. betterSince is the time at which a better leader candidate appeared; maintain returns its updated value,
// and whether it has changed the membership.
func (s *Service) maintain(ctx context.Context, betterSince time.Time) (since time.Time, changed bool) {
	v, st, now := s.cfg.View(), s.log.State(), s.now()
	servers := s.log.Servers()
	var known []string
	for _, m := range servers {
		known = append(known, m.Name)
	}
	s.commit(ctx, importerCommands(st, known)...)
	s.observations.update(v, st, slices.AppendSeq(known, st.NodesWithRooms()), now)
	o := s.observations.snapshot(now)

	m := membership{self: s.cfg.Self, applied: s.log.Applied(), servers: servers, view: v, observed: o, recorded: st}
	s.commit(ctx, slices.DeleteFunc(nodeCommands(v, st, o), func(cmd *meshpb.Command) bool {
		if set := cmd.GetSetNode(); set.GetState() == meshpb.NodeState_NODE_STATE_LEFT {
			return m.votes(set.Node) // see membership.removed
		}
		left := cmd.GetForgetNode()
		return left != nil && m.has(left.Node) // keep the record until the node's Raft server has been removed
	})...)
	s.checkMissing(ctx, st, &o)
	commands := roomCommands(st, o)
	if cmd := visitCommand(st, o, s.cfg.Self); cmd != nil {
		commands = slices.Insert(commands, 0, cmd)
	}
	s.commit(ctx, commands...)
	if step, ok := s.nextChange(ctx, m); ok {
		return now, s.change(ctx, step) == nil
	}
	better, ok := m.betterLeader()
	if !ok {
		return now, false
	}
	if now.Sub(betterSince) >= transferAfter {
		err := s.withCommitTimeout(ctx, func(ctx context.Context) error { return s.log.Transfer(ctx, better.Name, better.Incarnation) })
		s.logger.Info("transferring raft leadership to a more central node", "to", better.Name, "err", err)
		return now, false
	}
	return betterSince, false
}

// change commits one membership change.
func (s *Service) change(ctx context.Context, step membershipChange) error {
	err := s.withCommitTimeout(ctx, func(ctx context.Context) error {
		return step.apply(s.log, ctx, step.server.Name, step.server.Incarnation)
	})
	s.logger.Info("changing raft membership", "do", step.action, "peer", step.server.Name, "why", step.reason, "err", err)
	return err
}

// checkMissing probes nodes that have been missing from gossip for holdDown, before they are removed from their rooms.
// A node that responds to the RPC is treated as alive, because the failure affects only gossip.
func (s *Service) checkMissing(ctx context.Context, st *state.State, o *observed) {
	for node := range st.NodesWithRooms() {
		if o.missingFor(node) < holdDown {
			continue
		}
		if _, err := s.status(ctx, node, ""); err == nil {
			s.logger.Info("node is missing from gossip but still responds to RPCs", "peer", node)
			delete(o.presences, node)
		}
	}
}

// nodeCommands returns the node maintenance commands that the leader should commit. They record new nodes, new
// incarnations, and nodes that left. Nodes commit the start and end of a drain themselves (see SetState), because the
// leader's gossip view may be stale. It has no side effects.
func nodeCommands(v view.Snapshot, st *state.State, o observed) []*meshpb.Command {
	var out []*meshpb.Command
	set := func(name, incarnation, region string, state meshpb.NodeState) {
		out = append(out, &meshpb.Command{Body: &meshpb.Command_SetNode{SetNode: &meshpb.SetNode{
			Node: name, Incarnation: incarnation, Region: region, State: state, Mirrored: true,
		}}})
	}
	for _, n := range v.Nodes {
		rec := st.Node(n.Name)
		switch known := rec.GetIncarnation() == n.Incarnation; {
		case n.Incarnation == "": // incarnation not known yet
		case n.State == view.Left:
			if rec != nil && (!known || rec.GetState() != meshpb.NodeState_NODE_STATE_LEFT) {
				set(n.Name, n.Incarnation, n.Region, meshpb.NodeState_NODE_STATE_LEFT)
			}
		case !known:
			set(n.Name, n.Incarnation, n.Region, meshpb.NodeState_NODE_STATE_SERVING)
		}
	}
	for rec := range st.Nodes() {
		if _, ok := v.Node(rec.GetName()); ok {
			continue
		}
		switch left := rec.GetState() == meshpb.NodeState_NODE_STATE_LEFT; {
		case !left && (o.presences[rec.GetName()].left || o.missingFor(rec.GetName()) >= removeAfter):
			set(rec.GetName(), rec.GetIncarnation(), rec.GetRegion(), meshpb.NodeState_NODE_STATE_LEFT)
		case left && o.missingFor(rec.GetName()) >= holdDown:
			out = append(out, &meshpb.Command{Body: &meshpb.Command_ForgetNode{ForgetNode: &meshpb.ForgetNode{Node: rec.GetName()}}})
		}
	}
	return out[:min(len(out), maxCommands)]
}

// commit commits maintenance commands, in any order. The next round proposes those that failed again.
func (s *Service) commit(ctx context.Context, cmds ...*meshpb.Command) {
	var logged sync.Once
	commitAll(ctx, cmds, maxLeaderCommits, func(ctx context.Context, cmd *meshpb.Command) error {
		_, err := s.apply(ctx, cmd)
		if err != nil {
			logged.Do(func() { s.logger.Warn("placement maintenance failed", "err", err) })
		}
		return err
	})
}

func (s *Service) withCommitTimeout(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	return f(ctx)
}
