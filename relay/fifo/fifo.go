// Package fifo provides a first-in, first-out queue for the packet path. The queue does not allocate once it has
// reached its working size.
package fifo

// initialSize is the initial length of the ring buffer. It must be a power of two.
const initialSize = 16

// Queue is a first-in, first-out queue. The zero value is an empty queue ready to use. It is not safe for concurrent
// use.
type Queue[T any] struct {
	ring []T // the length is a power of two
	head int
	n    int
}

// Len returns the number of elements in the queue.
func (q *Queue[T]) Len() int { return q.n }

// At returns a pointer to the element at index i, counting from the front. The pointer is valid until the next Push.
func (q *Queue[T]) At(i int) *T { return &q.ring[(q.head+i)&(len(q.ring)-1)] }

// Push adds an element to the back of the queue.
func (q *Queue[T]) Push(v T) {
	q.grow()
	q.ring[(q.head+q.n)&(len(q.ring)-1)] = v
	q.n++
}

// PushFront adds an element to the front of the queue.
func (q *Queue[T]) PushFront(v T) {
	q.grow()
	q.head = (q.head - 1) & (len(q.ring) - 1)
	q.ring[q.head] = v
	q.n++
}

// Pop removes the oldest element and returns it. It panics when the queue is empty.
func (q *Queue[T]) Pop() T {
	if q.n == 0 {
		panic("fifo: Pop of an empty queue")
	}
	var none T
	v := q.ring[q.head]
	q.ring[q.head] = none
	q.head = (q.head + 1) & (len(q.ring) - 1)
	q.n--
	return v
}

// Filter retains only the elements for which keep returns true, preserving their order.
func (q *Queue[T]) Filter(keep func(*T) bool) {
	var none T
	kept := 0
	for i := range q.n {
		at := q.At(i)
		v := *at
		*at = none
		if keep(&v) {
			*q.At(kept) = v
			kept++
		}
	}
	q.n = kept
}

func (q *Queue[T]) grow() {
	if q.n < len(q.ring) {
		return
	}
	ring := make([]T, max(2*len(q.ring), initialSize))
	for i := range q.n {
		ring[i] = *q.At(i)
	}
	q.ring, q.head = ring, 0
}
