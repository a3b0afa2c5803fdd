package attachments

import (
	"context"
	"sync/atomic"
	"time"

	"maille/node/util/pause"
)

// refreshInterval is how often requests for what does not exist can make a node ask the others the same question.
const refreshInterval = 100 * time.Millisecond

// latest caches the answer of the other nodes to one question. It is safe for concurrent use.
type latest[T any] struct {
	asking  chan struct{} // capacity 1; held while the question is asked
	started atomic.Uint64 // the number of the latest question
	last    atomic.Pointer[answer[T]]
}

type answer[T any] struct {
	value  T
	number uint64
	asked  time.Time
}

func newLatest[T any]() *latest[T] { return &latest[T]{asking: make(chan struct{}, 1)} }

// cached returns the last answer, and when it was asked for. That is the zero time if there is none.
func (l *latest[T]) cached() (value T, asked time.Time) {
	if last := l.last.Load(); last != nil {
		return last.value, last.asked
	}
	return value, asked
}

func (l *latest[T]) forgetBefore(t time.Time) {
	if last := l.last.Load(); last != nil && last.asked.Before(t) {
		l.last.CompareAndSwap(last, nil)
	}
}

// refresh returns an answer that was asked for after the call. Concurrent callers share one.
func (l *latest[T]) refresh(ctx context.Context, ask func(context.Context) (T, error)) (value T, err error) {
	seen := l.started.Load()
	if err := acquire(ctx, l.asking); err != nil {
		return value, err
	}
	defer func() { <-l.asking }()
	last := l.last.Load()
	if last != nil && last.number > seen {
		return last.value, nil
	}
	if last != nil && !pause.For(ctx, refreshInterval-time.Since(last.asked)) {
		return value, ctx.Err()
	}
	next := &answer[T]{number: l.started.Add(1), asked: time.Now()}
	if next.value, err = ask(ctx); err != nil {
		return value, err
	}
	if err := ctx.Err(); err != nil { // the nodes would count as silent
		return value, err
	}
	l.last.Store(next)
	return next.value, nil
}

// acquire takes a lock whose wait ends with ctx. Receiving from the channel releases it.
func acquire(ctx context.Context, lock chan<- struct{}) error {
	select {
	case lock <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
