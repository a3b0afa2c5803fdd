package work

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"maille/node/cluster"
	"maille/relay/fault"
)

const (
	// DownDelay is how long a node must be down before its jobs are taken over, which gives a dropped link time to
	// reconnect. A link is declared dead after 1.2 s of silence, so a takeover starts about 2 s after the failure on an
	// idle machine.
	DownDelay = 500 * time.Millisecond
	// Stagger is the additional time that each candidate waits after the one ranked before it.
	Stagger = 4 * time.Second
	// LinkTimeout is how long a node that has just started waits for its links before it takes over anything. With a
	// quorum, it waits only resumeDelay for jobs that no other node owns.
	LinkTimeout = 5 * time.Second
	resumeDelay = 2 * time.Second
	// ReplicationTimeout is how long a node that has just started may take to catch up with Raft.
	ReplicationTimeout = time.Minute
	// orphanInterval is how often orphans are rechecked, to pick up changes to their candidates and to retry takeovers.
	orphanInterval = time.Second
)

// Orphan is a job that has not ended, but runs on no node, because its node is down, has released it, or has restarted.
type Orphan[M any] struct {
	ID     string
	Record M
	// Node is that of the job's Claim.
	Node string
	// Written is when the record was written, by its writer's clock. No node takes over until Backoff after that.
	Written time.Time
	Backoff time.Duration
}

// Watcher finds orphans, and decides when it is this node's turn to take them over. Set the exported fields before any
// method is called.
type Watcher[M any] struct {
	Cluster *cluster.Cluster
	Raft    cluster.Log
	Unit    *fault.Unit
	// Owners returns the nodes that the claims of unfinished jobs name.
	Owners func() []string
	// Claimed returns the unfinished jobs whose claim names a node, except those that are running on this node.
	Claimed func(node string) []Orphan[M]
	// Candidates returns the nodes that may take over a job, in the same order on all nodes. known is how long this
	// node has seen it as an orphan.
	Candidates func(record M, known time.Duration) []string
	// Take makes this node the owner in the next term, if it can. Calls are concurrent, because each may wait for
	// storage. mayBeStale means that the store may lack a later claim, so Take must first ask the peers.
	Take func(ctx context.Context, record M, mayBeStale bool)

	mu       sync.Mutex      // guards the fields below
	suspects map[string]bool // the nodes that still have to be checked for orphans
	recheck  chan struct{}   // signals a new suspect; capacity 1
}

// Suspect has a node's jobs checked. Call it when that node's health or one of its claims changes. It does not block.
func (w *Watcher[M]) Suspect(node string) {
	select {
	case w.withSuspects(func() { w.suspects[node] = true }) <- struct{}{}:
	default:
	}
}

// withSuspects calls fn with mu held, and returns recheck.
func (w *Watcher[M]) withSuspects(fn func()) chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.suspects == nil {
		w.suspects, w.recheck = make(map[string]bool), make(chan struct{}, 1)
	}
	fn()
	return w.recheck
}

// Run takes over orphans until ctx is done. While there are none, it sleeps until Suspect is called.
func (w *Watcher[M]) Run(ctx context.Context) {
	started, recheck := time.Now(), w.withSuspects(func() {})
	var turns map[string]*turn[M] // by ID
	var again <-chan time.Time
	for _, node := range w.Owners() { // a restart of the loop loses its orphans
		w.Suspect(node)
	}
	for {
		select {
		case <-ctx.Done():
			return
		case <-recheck:
		case <-again:
		}
		now := time.Now()
		next := now.Add(orphanInterval)
		turns = w.find(turns, now)
		var takeovers sync.WaitGroup
		for _, t := range turns {
			if t.rank < 0 {
				continue
			}
			switch due := latest(t.due(w.Cluster.Health(t.Node).DownSince), started.Add(w.startupDelay(t.Node))); {
			case !due.After(now):
				t.notBefore = now.Add(orphanInterval)
				mayBeStale := now.Sub(started) < ReplicationTimeout || !w.Raft.Quorum()
				w.Unit.Go(&takeovers, func() { w.Take(ctx, t.Record, mayBeStale) })
			case due.Before(next):
				next = due
			}
		}
		takeovers.Wait()
		if again = nil; len(turns) > 0 {
			again = time.After(time.Until(next))
		}
	}
}

// find returns the orphans of the suspects, and of the nodes that had orphans before.
func (w *Watcher[M]) find(before map[string]*turn[M], now time.Time) map[string]*turn[M] {
	var nodes map[string]bool
	w.withSuspects(func() {
		nodes = maps.Clone(w.suspects)
		clear(w.suspects)
	})
	for _, t := range before {
		nodes[t.Node] = true
	}
	self, out := w.Cluster.Self(), make(map[string]*turn[M])
	for node := range nodes {
		if node != self && w.Cluster.Health(node).Alive() {
			continue
		}
		for _, o := range w.Claimed(node) {
			t := before[o.ID]
			if t == nil {
				t = &turn[M]{found: now}
			}
			t.observe(o, slices.Index(w.Candidates(o.Record, now.Sub(t.found)), self), now)
			out[o.ID] = t
		}
	}
	return out
}

func (w *Watcher[M]) startupDelay(owner string) time.Duration {
	if (owner == "" || owner == w.Cluster.Self()) && w.Raft.Quorum() {
		return resumeDelay
	}
	return LinkTimeout
}

// turn is this node's place in the line for an orphan. Its times are by this node's clock.
type turn[M any] struct {
	Orphan[M]
	// found is when this node first saw the orphan, and written when it saw the latest write.
	found, written time.Time
	// rank is the number of nodes that are ahead, or -1 if this one is no candidate. ranked is when it last changed.
	rank   int
	ranked time.Time
	// notBefore is the earliest time for the next attempt.
	notBefore time.Time
}

func (t *turn[M]) observe(o Orphan[M], rank int, now time.Time) {
	first := t.ranked.IsZero()
	switch {
	case first && o.Written.Before(now):
		t.written = o.Written
	case first || !o.Written.Equal(t.Written):
		t.written = now // the writer's clock may be wrong
	}
	if first || rank != t.rank { // restart the stagger, even long after the failure
		t.rank, t.ranked = rank, now
	}
	t.Orphan = o
}

// due returns when this node takes over, if it is a candidate. down is when the orphan's node went down.
func (t *turn[M]) due(down time.Time) time.Time {
	from := latest(t.ranked, t.written.Add(t.Backoff))
	if t.Node != "" {
		// A stale record can name a node that failed long ago. Waiting for DownDelay after found gives the real owner
		// time to replace the record.
		from = latest(from, latest(down, t.found).Add(DownDelay))
	}
	return latest(from.Add(cluster.Takeover{Stagger: Stagger}.Wait(t.rank)), t.notBefore)
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
