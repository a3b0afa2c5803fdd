package turn

import (
	"sync"

	"maille/node/limits/machinesize"
)

const (
	// maxAllocations limits the total number of allocations across all clients.
	maxAllocations = maxConnections
	// maxPerCredential limits the allocations of one participant. It allows for two peer connections, each using three
	// transports from up to four addresses, plus an overlapping ICE restart.
	maxPerCredential = 32

	// Per-participant rate limits in bytes per second, with a burst of one second. sendRate fits a 4K screen share at
	// 25 Mbit/s plus a camera with three simulcast layers. receiveRate fits a page of 25 cameras plus a screen share.
	// The node's own congestion control stays below both; the limits are for clients that have none.
	sendRate    = 4 << 20
	receiveRate = 3 * sendRate
)

// quota counts allocations.
type quota struct {
	mu     sync.Mutex // guards the fields below
	total  int
	byUser map[string]int // allocations by username
}

// free reports whether the credential may have one more allocation.
func (q *quota) free(username string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.byUser[username] < maxPerCredential
}

// take counts an allocation. It returns false if a limit has been reached.
func (q *quota) take(username string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.total >= machinesize.Scale(maxAllocations) || q.byUser[username] >= maxPerCredential {
		return false
	}
	if q.byUser == nil {
		q.byUser = make(map[string]int)
	}
	q.total++
	q.byUser[username]++
	return true
}

func (q *quota) release(username string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.total--
	if q.byUser[username]--; q.byUser[username] == 0 {
		delete(q.byUser, username)
	}
}
