package blob

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"
)

const (
	// pollInterval is how often a node looks for a partner that has started to drain, and retries.
	pollInterval = time.Second
	// policyInterval is how often Kind.Policy is asked about an owner to which nothing happens.
	policyInterval = 5 * time.Second
	// compareInterval is how often a partner is asked although its link has stayed up. Its files may have been deleted.
	compareInterval = 5 * time.Minute
	// lagLimit is how long an object may take to reach the partner before it counts as a backlog. The newest chunk of
	// a running recording is always on its way.
	lagLimit = 2 * time.Second
	// transferLimit is the number of transfers in progress for one Space. Each holds its object in memory.
	transferLimit = 32
	// defaultBatchSize is for Kind.BatchSize, and suits objects of a megabyte.
	defaultBatchSize = 4
)

// setOf requires that the caller holds mu.
func (s *Space) setOf(owner string) *set {
	if s.sets[owner] == nil {
		s.sets[owner] = newSet(owner, time.Now())
	}
	return s.sets[owner]
}

// run wakes the sets that are due, until the Service is closed.
func (s *Space) run() {
	s.locked(func() { s.running = s.service.ctx.Err() == nil })
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		s.locked(s.wakeDue)
		select {
		case <-tick.C:
		case <-s.service.ctx.Done():
			return
		}
	}
}

// stop keeps wake from starting goroutines.
func (s *Space) stop() { s.locked(func() { s.running = false }) }

func (s *Space) locked(fn func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fn()
}

func (s *Space) wakeDue() {
	for _, set := range s.sets {
		behind := set.policy.Action == Copy && (!set.behindSince().IsZero() || !s.suits(set))
		if !set.busy && (behind || time.Since(set.checked) >= policyInterval) {
			s.wake(set)
		}
	}
}

// suits reports whether a set's partner can stay. Unlike a new one, it may be silent for a moment.
func (s *Space) suits(set *set) bool {
	n, ok := s.service.deps.Cluster.Members().Node(set.partner)
	return ok && s.service.mayReceive(n, set.policy.Regions)
}

// onNodeChange is called when a node's link goes up or down. It may have restarted with an empty disk.
func (s *Space) onNodeChange(node string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, set := range s.sets {
		delete(set.refused, node)
		if set.partner == node {
			set.interrupt()
			set.doubt(time.Now())
			s.wake(set)
		}
	}
}

// wake has a set's goroutine make another pass. The caller must hold mu.
func (s *Space) wake(set *set) {
	if set.again = true; set.busy || !s.running {
		return
	}
	set.busy = true
	s.service.unit.Go(&s.service.wg, func() {
		for s.nextPass(set) {
			var empty bool
			_ = s.service.unit.Do(func() { empty = s.pass(set) })
			s.locked(func() {
				if set.interrupt(); empty && !set.again {
					set.unverified = time.Time{}
					clear(set.pending)
					delete(s.sets, set.owner)
				}
			})
		}
	})
}

func (s *Space) nextPass(set *set) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	set.busy, set.again = set.again && s.running && s.sets[set.owner] == set, false
	set.notify()
	return set.busy
}

// pass applies the policy, and copies a batch of objects. It reports whether the owner has nothing left on this node.
func (s *Space) pass(set *set) (empty bool) {
	policy, now := s.kind.Policy(set.owner), time.Now()
	ctx, interrupt := context.WithCancel(s.service.ctx)
	var tidy bool
	s.locked(func() {
		set.policy, set.interrupt = policy, interrupt
		if tidy = now.Sub(set.checked) >= policyInterval; tidy {
			set.checked = now
		}
	})
	var err error
	if policy.Action == Delete {
		err = s.Remove(set.owner)
		empty = err == nil
	} else if tidy {
		empty, err = s.disk.tidy(set.owner, now)
	}
	if err != nil && tidy {
		s.service.deps.Log.Warn("cannot read or delete "+s.kind.Noun, "owner", set.owner, "err", err)
	}
	if !empty && policy.Action == Copy {
		s.copy(ctx, set, policy.Regions)
	}
	return empty
}

func (s *Space) copy(ctx context.Context, set *set, regions []string) {
	var partner string
	var compare bool
	s.locked(func() {
		now := time.Now()
		if !s.suits(set) {
			set.changePartner(set.willing(s.service.Recipients(set.owner, regions), now), now)
		}
		if now.Sub(set.comparedAt) >= compareInterval {
			set.recheck(now)
		}
		if partner, compare = set.partner, !set.unverified.IsZero(); compare {
			set.comparedAt = now
		}
	})
	if partner == "" {
		return
	}
	to := s.remote(partner, set.owner, regions)
	var err error
	if compare {
		err = s.compare(ctx, set, to)
	}
	if err == nil {
		err = s.sendBatch(ctx, set, to)
	}
	s.locked(func() {
		if err != nil && ctx.Err() == nil {
			set.refused[partner], set.cause = time.Now(), err
			set.changePartner("", time.Now())
		}
		done := set.behindSince().IsZero()
		set.copied, set.again = set.copied || done, set.again || !done
	})
}

func (s *Space) compare(ctx context.Context, set *set, to remote) error {
	var own, theirs []Object
	err := s.limited(ctx, func() (err error) {
		if own, err = s.List(set.owner, ""); err == nil {
			theirs, err = to.list(ctx, "")
		}
		return err
	})
	s.locked(func() {
		if err = cmp.Or(err, ctx.Err()); err == nil { // after an interruption, the answer may be from before a restart
			set.compare(own, theirs)
		}
	})
	return err
}

func (s *Space) sendBatch(ctx context.Context, set *set, to remote) error {
	var names []string
	s.locked(func() { names = set.next(cmp.Or(s.kind.BatchSize, defaultBatchSize)) })
	errs := slices.Repeat([]error{errInterrupted}, len(names))
	s.service.unit.Each(len(names), len(names), func(i int) {
		errs[i] = s.limited(ctx, func() error {
			var c change
			s.locked(func() { c = set.pending[names[i]] })
			started := time.Now()
			if err := to.sendFile(ctx, names[i], c); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
			s.locked(func() {
				set.sent(names[i], c, started)
				set.notify()
			})
			return nil
		})
	})
	return cmp.Or(errs...)
}

var errInterrupted = errors.New("an internal error has interrupted the transfer")

// limited calls fn when fewer than transferLimit others are running.
func (s *Space) limited(ctx context.Context, fn func() error) error {
	select {
	case s.calls <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-s.calls }()
	return fn()
}

func (s *Space) backlog() (b Backlog) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for _, set := range s.sets {
		since, suits := set.behindSince(), s.suits(set)
		current := since.IsZero() || now.Sub(since) < lagLimit
		if set.policy.Action != Copy || current && (suits || set.partner == "") {
			continue
		}
		recipients := s.service.Recipients(set.owner, set.policy.Regions)
		untried := func(node string) bool { return set.refused[node].IsZero() }
		switch {
		case suits && untried(set.partner), slices.ContainsFunc(recipients, untried):
			b.Copying++
		case len(recipients) == 0:
			b.Stuck, b.Cause = b.Stuck+1, ErrNoRecipient
		default:
			b.Stuck, b.Cause = b.Stuck+1, set.cause
		}
	}
	return b
}
