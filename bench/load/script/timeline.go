package script

import (
	"slices"
	"time"
)

// timeline is a sequence of events that repeats every period.
type timeline[T any] struct {
	period time.Duration
	times  []time.Duration // ascending, and below period
	values []T
}

func (t *timeline[T]) add(at time.Duration, value T) {
	t.times, t.values = append(t.times, at), append(t.values, value)
}

// count returns the number of events up to and including the given time.
func (t *timeline[T]) count(at time.Duration) int {
	if at < 0 || len(t.times) == 0 {
		return 0
	}
	n, _ := slices.BinarySearch(t.times, at%t.period+1)
	return int(at/t.period)*len(t.times) + n
}

// event returns event n, counted from 0 across all periods.
func (t *timeline[T]) event(n int) (time.Duration, T) {
	periods, i := n/len(t.times), n%len(t.times)
	return time.Duration(periods)*t.period + t.times[i], t.values[i]
}

// latest returns the last event up to and including the given time.
func (t *timeline[T]) latest(at time.Duration) (when time.Duration, value T, ok bool) {
	n := t.count(at)
	if n > 0 {
		when, value = t.event(n - 1)
	}
	return when, value, n > 0
}
