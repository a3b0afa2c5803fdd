package placement

import (
	"context"
	"sync"
	"sync/atomic"

	"maille/relay/fault"
)

const (
	// maxLeaderCommits is the number of maintenance commands that the leader has in flight. It fills one Raft batch, and
	// leaves most of consensus.maxInFlight to joins.
	maxLeaderCommits = 256
	// maxNodeCommits is the number of commands with which a node catches up after an outage of the leader. It is lower,
	// because many nodes do so at the same time.
	maxNodeCommits = 64
)

// commitAll calls commit for each item, with at most limit calls in flight and commitTimeout for each. Raft writes and
// replicates concurrent commands as one batch, whereas consecutive ones cost a round trip each.
//
// After a retryable error, commitAll starts no further calls, because they would only time out as well. It returns the
// items that failed in that way or were skipped.
func commitAll[T any](ctx context.Context, items []T, limit int, commit func(context.Context, T) error) (left []T) {
	var (
		tasks  sync.WaitGroup
		failed atomic.Bool
	)
	slots, done := make(chan struct{}, limit), make([]bool, len(items))
	for i, item := range items {
		if slots <- struct{}{}; failed.Load() {
			break
		}
		fault.Critical(&tasks, func() {
			defer func() { <-slots }()
			ctx, cancel := context.WithTimeout(ctx, commitTimeout)
			defer cancel()
			if done[i] = !retryable(commit(ctx, item)); !done[i] {
				failed.Store(true)
			}
		})
	}
	tasks.Wait()
	for i, item := range items {
		if !done[i] {
			left = append(left, item)
		}
	}
	return left
}
