package consensus

import "time"

// Timings holds Raft's timeouts. Followers detect a dead leader after one to two Heartbeat timeouts. An election takes
// one round trip, plus one to two Election timeouts if the vote is split.
type Timings struct {
	Heartbeat time.Duration // a follower that hears nothing for this long starts an election
	Election  time.Duration // a candidate restarts its election after this timeout; >= Heartbeat
	Lease     time.Duration // a leader that cannot reach a quorum for this long steps down; <= Heartbeat
	Commit    time.Duration // how often followers are sent the commit index when there are no new entries
	RPC       time.Duration // timeout for a single RPC between servers
}

// DefaultTimings suits RTTs of up to 100 ms. With 30 ms links, the measured time from a leader's death to the next
// commit is 2.2 s at the median and 2.9 s at the 95th percentile.
var DefaultTimings = Timings{
	Heartbeat: time.Second,
	Election:  time.Second,
	Lease:     time.Second, // the maximum that Raft allows; see SetRTT
	Commit:    50 * time.Millisecond,
	RPC:       3 * time.Second,
}

// electionRTTs is the election timeout as a multiple of the RTT. Ongaro's Raft thesis recommends ten to twenty.
const electionRTTs = 10

// ForRTT returns DefaultTimings, with the timeouts increased as needed for the given maximum RTT between voters.
func ForRTT(rtt time.Duration) Timings {
	t := DefaultTimings
	if h := electionRTTs * rtt; h > t.Heartbeat {
		t.Heartbeat, t.Election = h, h
		t.RPC = max(t.RPC, 2*h)
	}
	return t
}

func (t Timings) withDefaults() Timings {
	if t.Heartbeat == 0 {
		t.Heartbeat = DefaultTimings.Heartbeat
	}
	if t.Election == 0 {
		t.Election = max(t.Heartbeat, DefaultTimings.Election)
	}
	if t.Lease == 0 {
		t.Lease = min(t.Heartbeat, DefaultTimings.Lease)
	}
	if t.Commit == 0 {
		t.Commit = DefaultTimings.Commit
	}
	if t.RPC == 0 {
		t.RPC = DefaultTimings.RPC
	}
	return t
}

// ElectionBudget returns how long a cluster with a quorum can be expected to be without a leader: the time to detect
// the leader's failure, plus one split vote.
func (t Timings) ElectionBudget() time.Duration { return 2*t.Heartbeat + 2*t.Election }

// SetRTT adapts the timeouts to the maximum RTT between voters, but never lowers them below the values in Config. The
// lease is not adapted, because Raft cannot change it at runtime. A new leader must connect to its followers and wait
// for a response before it first hears from them, so the default lease is sized for the highest RTTs.
func (c *Consensus) SetRTT(rtt time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.cfg.Timings
	if want := ForRTT(rtt); want.Heartbeat > t.Heartbeat {
		t.Heartbeat, t.Election = want.Heartbeat, max(want.Election, t.Election)
	}
	was := c.timings
	if change := (t.Heartbeat - was.Heartbeat).Abs(); change*5 <= was.Heartbeat && t.Heartbeat != c.cfg.Timings.Heartbeat || change == 0 {
		return // ignore changes of up to 20% as measurement noise
	}
	conf := c.raft.ReloadableConfig()
	conf.HeartbeatTimeout, conf.ElectionTimeout = t.Heartbeat, t.Election
	if err := c.raft.ReloadConfig(conf); err != nil {
		c.cfg.Log.Warn("failed to change raft timings", "err", err)
		return
	}
	c.timings = t
	c.cfg.Log.Info("raft timings changed", "rtt", rtt, "heartbeat", t.Heartbeat)
}

// Timings returns the timings in use.
func (c *Consensus) Timings() Timings {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.timings
}
