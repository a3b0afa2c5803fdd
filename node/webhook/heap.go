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

// planned reports whether e is still the next entry that its queue will send.
func (e entry) planned() bool { return e.queue.planned.is(e) }

// stillOvertaken reports whether e is still the next attempt for an overtaken delivery.
func (e entry) stillOvertaken() bool {
	return e.queue.active && !e.removed && !e.sending && e.readyAt().Equal(e.at)
}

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

func (a *dueHeap) push(e entry) { heap.Push(a, e) }
func (a *dueHeap) pop() entry   { return heap.Pop(a).(entry) }

// prune pops stale entries until the top of the heap is valid.
func (a *dueHeap) prune(valid func(entry) bool) {
	for len(*a) > 0 && !valid((*a)[0]) {
		a.pop()
	}
}
