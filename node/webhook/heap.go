package webhook

import (
	"container/heap"
	"time"
)

// entry is a delivery together with the time at which it is due.
type entry struct {
	at time.Time
	*delivery
}

func (e entry) is(other entry) bool { return e.delivery == other.delivery && e.at.Equal(other.at) }

// dueHeap is a min-heap (container/heap) of deliveries, ordered by due time.
type dueHeap []entry

func (a dueHeap) Len() int           { return len(a) }
func (a dueHeap) Less(i, j int) bool { return a[i].at.Before(a[j].at) }
func (a dueHeap) Swap(i, j int)      { a[i], a[j] = a[j], a[i] }
func (a *dueHeap) Push(x any)        { *a = append(*a, x.(entry)) }
func (a *dueHeap) Pop() any {
	last := len(*a) - 1
	x := (*a)[last]
	(*a)[last] = entry{}
	*a = (*a)[:last]
	return x
}

func (a dueHeap) ready(now time.Time) bool { return len(a) > 0 && !a[0].at.After(now) }

// popDue removes and returns the first entry if it is due. Otherwise it returns the time at which that entry will be
// due.
func (a *dueHeap) popDue(now time.Time) (e entry, nextAt time.Time) {
	if !a.ready(now) {
		if len(*a) > 0 {
			nextAt = (*a)[0].at
		}
		return entry{}, nextAt
	}
	return heap.Pop(a).(entry), time.Time{}
}
