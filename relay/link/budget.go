package link

import (
	"maps"
	"sync"

	"maille/relay"
	"maille/relay/leaky"
	"maille/relay/link/path"
)

const (
	// A peer may trigger lookupsPerSecond packet lookups per second (a fifth of the packet rate of the busiest link),
	// in bursts of up to lookupBurst. Requests beyond that are ignored.
	lookupsPerSecond = 8000
	lookupBurst      = 16000
	// maxReasons limits the number of distinct refusal reasons that are counted, because the Handler can return
	// arbitrary error strings.
	maxReasons = 16
	maxReason  = 64
)

// budget limits the amount of work that the peer's requests can cause.
type budget struct {
	sync.Mutex // guards the fields below
	lookups    leaky.Bucket
	replays    path.Limiter
}

// spend deducts n lookups from the peer's budget. If the budget is exhausted, it counts them as excess and returns
// false.
func (s *Session) spend(n int) bool {
	b := &s.budget
	b.Lock()
	defer b.Unlock()
	if b.lookups.Take(float64(n), relay.Now(), lookupsPerSecond, lookupBurst) {
		return true
	}
	s.counters.excess.Add(uint64(n))
	return false
}

// reasons counts refusals by reason.
type reasons struct {
	mu     sync.Mutex // guards counts
	counts map[string]uint64
}

func (r *reasons) count(why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.counts == nil {
		r.counts = make(map[string]uint64)
	}
	if r.counts[why] == 0 && len(r.counts) >= maxReasons {
		why = "other"
	}
	r.counts[why]++
}

func (r *reasons) snapshot() map[string]uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make(map[string]uint64, len(r.counts))
	maps.Copy(out, r.counts)
	return out
}
