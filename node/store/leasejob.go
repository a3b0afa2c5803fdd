package store

import (
	"context"
	"sync"
	"time"

	"maille/node/util/pause"
)

// startTimeout is how long a starting node waits for a quorum, from which it learns the current holder. After that it
// assumes that there is none.
const startTimeout = 10 * time.Second

// Job is background work that one node does at a time, and that survives that node. All fields are required.
type Job struct {
	// Name describes the job in the log.
	Name string
	// Willing reports whether this node can do the job. A holder that no longer can, as in a drain, hands it over.
	Willing func() bool
	// Run must not return before ctx is done, which it is when this node loses the lease. It is restarted after a
	// panic.
	Run func(ctx context.Context)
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
		s := situation{holder: l.Holder(), willing: job.Willing()}
		if s.holder == "" {
			s.turn = l.turn()
		}
		d := e.decide(s, time.Now())
		act(d)
		if !d.claim {
			continue
		}
		if err := l.Renew(l.kind.Life); err != nil {
			l.cfg.Log.Error("cannot claim a job; see `maille status` for the store's quotas",
				"job", job.Name, "id", l.id, "err", err)
			pause.For(ctx, e.renewInterval)
		}
	}
}

func (l *Lease) start(ctx context.Context, job Job) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var done sync.WaitGroup
	l.cfg.Faults.Loop(ctx, &done, job.Name, func() { job.Run(ctx) })
	return func() {
		cancel()
		done.Wait()
	}
}
