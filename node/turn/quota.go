package turn

import (
	"slices"
	"strings"
	"sync"
	"time"

	"maille/node/limits/machinesize"
)

const (
	// maxAllocations limits the total number of allocations across all clients.
	maxAllocations = maxConnections
	// maxPerParticipant limits the allocations of one participant, across all its sessions. It allows for two peer
	// connections, each using three transports from up to four addresses, plus an overlapping ICE restart.
	maxPerParticipant = 32
	// A participant may request allocationRate allocations per second, in bursts of allocationBurst. That fits the rate of
	// joins that a node allows. pion/turn scans a list with an entry for each even port requested in the last 30 s.
	allocationRate  = 10
	allocationBurst = 200

	// Per-participant rate limits in bytes per second, with a burst of one second. sendRate fits a 4K screen share at
	// 25 Mbit/s plus a camera with three simulcast layers. receiveRate fits a page of 25 cameras plus a screen share.
	// The node's own congestion control stays below both; the limits are for clients that have none.
	sendRate    = 4 << 20
	receiveRate = 3 * sendRate
)

// participantOf returns the part of a username that is the same in all credentials of a participant: what follows the
// expiry (draft-uberti-behave-turn-rest-00 section 2.2).
func participantOf(username string) string { return username[strings.IndexByte(username, ':')+1:] }

// quota counts allocations.
type quota struct {
	mu            sync.Mutex // guards the fields below
	total         int
	byParticipant map[string][]*allocation
}

// check reports whether the participant may have one more allocation, once replaced is closed unless it is nil. A client
// that loses its network cannot release its allocations, so they must not lock it out when it rejoins with a new
// credential.
func (q *quota) check(username string) (replaced *allocation, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	own := q.byParticipant[participantOf(username)]
	if len(own) < maxPerParticipant {
		return nil, true
	}
	for _, a := range own {
		established := a.client.relay.Load() == a // another port may still be setting it up
		if established && a.username != username && (replaced == nil || a.usedAt.Load() < replaced.usedAt.Load()) {
			replaced = a
		}
	}
	return replaced, replaced != nil
}

func allocationLimit() int { return machinesize.Scale(maxAllocations) }

// take counts an allocation. ok is false if a limit has been reached, and full is true if that is the node's.
func (q *quota) take(a *allocation) (ok, full bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	participant := participantOf(a.username)
	if full = q.total >= allocationLimit(); full || len(q.byParticipant[participant]) >= maxPerParticipant {
		return false, full
	}
	if q.byParticipant == nil {
		q.byParticipant = make(map[string][]*allocation)
	}
	q.total++
	q.byParticipant[participant] = append(q.byParticipant[participant], a)
	return true, false
}

func (q *quota) release(a *allocation) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.total--
	participant := participantOf(a.username)
	q.byParticipant[participant] = slices.DeleteFunc(q.byParticipant[participant], func(other *allocation) bool { return other == a })
	if len(q.byParticipant[participant]) == 0 {
		delete(q.byParticipant, participant)
	}
}

// admit reports whether the participant's limits allow one more allocation, and makes room for it.
func (s *Server) admit(username string) bool {
	replaced, ok := s.quota.check(username)
	if !ok || !s.requests.Take(participantOf(username), time.Now()) {
		s.count.refuse(capacity)
		return false
	}
	if replaced != nil {
		replaced.client.do(func() { _ = replaced.Close() })
	}
	return true
}
