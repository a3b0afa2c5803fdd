package consensus

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"maille/placement/state"
)

// Leader returns the name of the leader as known to this server, or "" if there is none.
func (c *Consensus) Leader() string {
	_, id := c.raft.LeaderWithID()
	name, _ := splitID(id)
	return name
}

// IsLeader reports whether this server is the leader. After the server loses contact with its followers, it may keep
// returning true for one more lease period. Only a successful commit proves leadership.
func (c *Consensus) IsLeader() bool { return c.raft.State() == raft.Leader }

// Quorum reports whether commits are likely to succeed: this server is the leader, or has heard from a leader within
// twice the heartbeat timeout.
func (c *Consensus) Quorum() bool {
	if c.IsLeader() {
		return true
	}
	return c.Leader() != "" && time.Since(c.raft.LastContact()) < 2*c.Timings().Heartbeat
}

// Leaderless returns how long this server has been without a known leader, or 0 if there is one.
func (c *Consensus) Leaderless() time.Duration {
	if c.Leader() != "" {
		return 0
	}
	return max(c.leaderless.elapsed(), 1)
}

// Stable returns the time since leadership last changed, or 0 without a quorum.
func (c *Consensus) Stable() time.Duration {
	if !c.Quorum() || c.leaderless.elapsed() > 0 {
		return 0
	}
	return c.stable.elapsed()
}

// Changes returns a channel that is closed when leadership changes, or when Raft shuts down.
func (c *Consensus) Changes() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.leadershipChanged
}

func (c *Consensus) signalLeadership() {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.leadershipChanged)
	c.leadershipChanged = make(chan struct{})
}

// observeLeadership signals leadership changes. Raft drops observations when the channel is full, so an observation is
// only used as a trigger to read the current leader.
func (c *Consensus) observeLeadership() {
	ch := make(chan raft.Observation, 16)
	o := raft.NewObserver(ch, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.LeaderObservation, raft.RaftState:
			return true
		}
		return false
	})
	c.raft.RegisterObserver(o)
	defer c.raft.DeregisterObserver(o)
	for {
		select {
		case <-ch:
			c.stable.start()
			if c.Leader() != "" {
				c.leaderless.stop()
			} else if c.leaderless.elapsed() == 0 {
				c.leaderless.start()
			}
			c.signalLeadership()
		case <-c.raftDown:
			return
		}
	}
}

// Transfer asks the named server to become the leader.
func (c *Consensus) Transfer(ctx context.Context, name, incarnation string) error {
	return c.runOp(ctx, func(time.Duration) error {
		id := serverID(name, incarnation)
		return c.retry.transfer(id, func() error {
			return c.await(c.raft.LeadershipTransferToServer(id, serverAddress(name, incarnation)))
		})
	})
}

// Settle waits until this leader has applied all commands of earlier terms. Until then, its state can lack rooms that
// exist: after a restart, it starts from the last snapshot. Settle writes to the log only until it first succeeds in a
// term.
func (c *Consensus) Settle(ctx context.Context) error {
	term := c.raft.CurrentTerm()
	if c.settledTerm.Load() == term {
		return nil
	}
	select { // the joins that an election has delayed share one barrier
	case c.settling <- struct{}{}:
		defer func() { <-c.settling }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if c.settledTerm.Load() == term {
		return nil
	}
	if err := c.Barrier(ctx); err != nil {
		return err
	}
	c.settledTerm.Store(term)
	return nil
}

// Barrier waits until all previously committed commands have been applied on this server. It can only be called on the
// leader. Reading State after it returns is linearizable.
func (c *Consensus) Barrier(ctx context.Context) error {
	return c.runOp(ctx, func(enqueue time.Duration) error { return c.await(c.raft.Barrier(enqueue)) })
}

type watcher struct{ fn func(*state.State) }

// Watch calls fn with the current state, and again after each change. Rapid changes are coalesced, so fn sees only the
// latest state. All watchers share one goroutine, so fn must return quickly. The returned function cancels the watch.
func (c *Consensus) Watch(fn func(*state.State)) (cancel func()) {
	w := &watcher{fn: fn}
	c.mu.Lock()
	c.watchers = append(c.watchers, w)
	c.mu.Unlock()
	c.fsm.signalChange()
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		for i, x := range c.watchers {
			if x == w {
				c.watchers = append(c.watchers[:i:i], c.watchers[i+1:]...)
				return
			}
		}
	}
}

func (c *Consensus) notifyWatchers() {
	for {
		select {
		case <-c.fsm.changes:
			c.mu.Lock()
			ws := c.watchers
			c.mu.Unlock()
			s := c.State()
			for _, w := range ws {
				w.fn(s)
			}
		case <-c.ctx.Done():
			return
		}
	}
}
