package store

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/util/pause"
)

const (
	// startTimeout is how long a starting node waits for a quorum, from which it learns the current holder. After that
	// it assumes that there is none.
	startTimeout = 10 * time.Second
	// claimTimeout is how long Keep waits for Raft before it makes a claim provisional.
	claimTimeout = time.Second
	// stoppedSuffix ends the ID of the entry that names the last node to have stopped a job. It is persisted.
	stoppedSuffix = " stopped"
)

// Job is background work that one node does at a time, and that survives that node. Only Reconcile is optional.
type Job struct {
	// Name describes the job in the log.
	Name string
	// Willing reports whether this node can do the job. A holder that no longer can, as in a drain, hands it over.
	Willing func() bool
	// Run must not return before ctx is done, which it is when this node loses the lease. It is restarted after a
	// panic.
	Run func(ctx context.Context)
	// Reconcile is called when another node may have run the job too, so that Run can restore what that node has
	// changed outside the cluster: when a peer leaves or returns, and after Run has returned on another node. It is
	// also called while Run is not running, and must not block. With it, a lease takes two entries of the quota.
	Reconcile func()
}

// Keep competes for the lease, and runs the job while this node holds it. When ctx is done, it stops the job and then
// releases the lease.
func (l *Lease) Keep(ctx context.Context, job Job) {
	pollInterval := l.kind.Takeover.Stagger / 2 // a poll only reads local state
	for start := time.Now(); !l.cfg.Raft.Quorum() && time.Since(start) < startTimeout; {
		if !pause.For(ctx, pollInterval) {
			return
		}
	}
	var stop func() // nil while the job is not running
	act := func(d decision) {
		if d.reconcile && job.Reconcile != nil {
			job.Reconcile()
		}
		switch {
		case d.run && stop == nil:
			stop = l.start(ctx, job)
		case !d.run && stop != nil:
			stop()
			stop = nil
		}
		if d.release {
			l.Release()
		}
	}
	defer act(decision{release: true})
	e := election{self: l.self, takeover: l.kind.Takeover, renewInterval: l.kind.Life / renewalsPerLife}
	for pause.For(ctx, pollInterval) {
		s := l.observe(job)
		d := e.decide(s, time.Now())
		act(d)
		if !d.claim {
			continue
		}
		var err error
		e.committed, err = l.write(ctx, s)
		if err != nil {
			l.cfg.Log.Error("cannot claim a job; see `maille status` for the store's quotas",
				"job", job.Name, "id", l.id, "err", err)
			pause.For(ctx, e.renewInterval)
		}
	}
}

func (l *Lease) observe(job Job) situation {
	s := situation{
		claim: l.read(), stopped: l.For(l.id + stoppedSuffix).read(), willing: job.Willing(),
		quorum: l.cfg.Raft.Quorum(), peers: slices.Sorted(slices.Values(l.cfg.Cluster.Peers())),
	}
	s.holder = l.ifAlive(s.claim.node)
	if s.holder == "" || s.claim.expired {
		s.turn = l.turn()
	}
	return s
}

// write replaces the claim of s with this node's, through Raft if possible.
func (l *Lease) write(ctx context.Context, s situation) (committed bool, err error) {
	if s.quorum {
		ctx, cancel := context.WithTimeout(ctx, claimTimeout)
		defer cancel()
		committed, err = l.commit(ctx, s.claim)
		if err == nil {
			return committed, nil
		}
	}
	return false, l.put(s.claim, l.kind.Life)
}

func (l *Lease) start(ctx context.Context, job Job) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var done sync.WaitGroup
	l.cfg.Faults.Loop(ctx, &done, job.Name, func() { job.Run(ctx) })
	return func() {
		cancel()
		done.Wait()
		if job.Reconcile != nil {
			_ = l.table.Put(l.id+stoppedSuffix, wrapperspb.String(l.self)) // Keep logs a full table
		}
	}
}
